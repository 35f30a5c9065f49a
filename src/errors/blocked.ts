import { ClusterError } from '../errors.ts';

export interface Block {
  /** The name of the step in `setup({ actors })`. */
  readonly step: string;
  /**
   * True if the synchronous call of the step's own function has blocked the event loop for
   * `blockedMs`. Otherwise the step merely was running during the block.
   */
  readonly isCertain: boolean;
  /** The names of other steps that were running, and may be the cause instead. */
  readonly otherSteps: readonly string[];
  readonly blockedMs: number;
  readonly leaseMs: number;
}

/** The event loop was blocked for half of the node's lease or more, while a step was running. */
export class EventLoopBlockedError extends ClusterError {
  readonly code = 'EVENT_LOOP_BLOCKED';
  readonly hint =
    'Move synchronous work to a worker thread or a child process, or raise the option leaseMs of Cluster.start().';
  /** The name of the step in `setup({ actors })`. */
  readonly step: string;
  readonly blockedMs: number;

  constructor({ step, isCertain, otherSteps, blockedMs, leaseMs }: Block) {
    const time = `${(blockedMs / 1_000).toFixed(1)} s`;
    const others = otherSteps.length > 0 ? ` (also running: ${otherSteps.join(', ')})` : '';
    const what = isCertain
      ? `The step ${step} blocked the event loop for ${time}`
      : `The event loop was blocked, or the process paused, for ${time} while the step ${step} was running${others}`;
    super(`${what}. Other nodes take over and repeat steps after ${leaseMs} ms (leaseMs)`);
    this.step = step;
    this.blockedMs = Math.round(blockedMs);
  }
}
