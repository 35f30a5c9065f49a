/** What the machine of an entity does wrong while it runs. */
import { ClusterError } from '../errors.ts';
import { textOf } from './short-text.ts';

/** The actors of an entity took step after step for one event, and never came to rest. */
export class EndlessLoopError extends ClusterError {
  readonly code = 'ENDLESS_LOOP';
  readonly hint =
    'Look for a cycle of `always`, `raise` or `sendTo`. A machine that needs more steps sets options.maxIterations.';
  /** The machine that took the last step. */
  readonly machine: string;

  constructor(machine: string, steps: number, lastEvent: string) {
    super(
      `'${machine}' has not come to rest after ${steps} steps; its last event is '${lastEvent}'`,
    );
    this.machine = machine;
  }
}

/** An async action has rejected. As in XState, the machine has not waited for it. */
export class ActionRejectedError extends ClusterError {
  readonly code = 'ACTION_REJECTED';
  readonly hint = 'Invoke work that may fail as a `step`, which is retried and has `onError`.';
  readonly action: string;

  constructor(action: string, cause: unknown) {
    super(`The async action ${action} has failed, and is not repeated: ${textOf(cause)}`, {
      cause,
    });
    this.action = action;
  }
}

/** A machine does something that works in a plain actor, but does not outlive a process. */
export class NotDurableError extends ClusterError {
  readonly code = 'NOT_DURABLE';
  readonly hint: string;

  constructor(what: string, remedy: string) {
    super(`${what}. ${remedy}`);
    this.hint = remedy;
  }
}
