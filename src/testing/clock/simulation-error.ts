import { ClusterError } from '../../errors.ts';

const HINTS = {
  invalid_argument: 'Correct the argument or option that the message names.',
  unknown_node: 'Pass the name of one of the nodes that createSimulation was given.',
  no_process: 'The node was never started, or it was killed: start it first.',
  busy: 'Await the previous call that advances the clock. The clock cannot be advanced from inside a simulated event.',
  not_in_time:
    'Check that the time limit is longer than the heartbeat timeout and the reconnect delays, and read the trace.',
  observer_failed: 'One of your callbacks threw an error, which is in the `cause` property.',
  clock_stuck: 'A timer keeps rescheduling itself for the same instant: look for a delay of 0.',
  leftovers:
    'Clear timers and close the connections that your code has opened, before its node is stopped.',
};

export type SimulationReason = keyof typeof HINTS;

/** An error of a simulation, or a fault found by a simulation. */
export class SimulationError extends ClusterError {
  readonly code = 'SIMULATION_FAILED';
  readonly hint: string;
  readonly reason: SimulationReason;

  constructor(reason: SimulationReason, detail: string, options?: { readonly cause?: unknown }) {
    super(detail, options);
    this.reason = reason;
    this.hint = HINTS[reason];
  }
}
