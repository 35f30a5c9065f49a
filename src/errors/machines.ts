/** Errors about mistakes that an entity's machine makes at run time. */
import { ClusterError } from '../errors.ts';
import { textOf } from './short-text.ts';

/** One event caused an endless series of transitions in an entity's actors. */
export class EndlessLoopError extends ClusterError {
  readonly code = 'ENDLESS_LOOP';
  readonly hint =
    'Look for a cycle of `always`, `raise` or `sendTo`. If the machine needs more transitions, raise options.maxIterations.';
  /** The machine that made the last transition. */
  readonly machine: string;

  constructor(machine: string, steps: number, lastEvent: string) {
    super(
      `'${machine}' has not reached a stable state after ${steps} transitions; its last event is '${lastEvent}'`,
    );
    this.machine = machine;
  }
}

/** An async action rejected. As in XState, the machine did not await it. */
export class ActionRejectedError extends ClusterError {
  readonly code = 'ACTION_REJECTED';
  readonly hint = 'Invoke work that may fail as a `step`, which is retried and has `onError`.';
  readonly action: string;

  constructor(action: string, cause: unknown) {
    super(`The async action ${action} has failed, and is not retried: ${textOf(cause)}`, {
      cause,
    });
    this.action = action;
  }
}

/**
 * A machine does something that works in a plain actor but not in an entity: it would not survive a
 * process restart, or it overloads the node. The error message says how to fix it.
 */
export class NotDurableError extends ClusterError {
  readonly code = 'NOT_DURABLE';
  readonly hint: string;

  constructor(what: string, remedy: string) {
    super(`${what}. ${remedy}`);
    this.hint = remedy;
  }
}
