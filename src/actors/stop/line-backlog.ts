/** What a stop does about the work that waits in the line for the node's thread. */
import type { WorkLine } from '../../load/work-line.ts';
import type { Drain } from './drain.ts';
import type { WorkSource } from './work-source.ts';

interface BacklogHost {
  readonly drain: Drain;
  readonly line: WorkLine;
  readonly waitingMessages: number;
  runWaitingMessages(): void;
}

export class LineBacklog {
  /** True from the beginning of a stop until the messages that were read by then have run. */
  isOpen = false;
  readonly #node: BacklogHost;

  constructor(node: BacklogHost) {
    this.#node = node;
  }

  /** Register these before the other sources of their stages, which must see their effects. */
  readonly sources: readonly WorkSource[] = [
    {
      // No other node can take these messages, so the limit of the stop counts from their end.
      stage: 'work',
      isBacklog: true,
      begin: () => this.#begin(),
      poll: () => this.#postpone(),
      isAwaited: () => this.isOpen,
    },
    // The messages that are read later have only the time of other work.
    { stage: 'work', isAwaited: () => this.#node.waitingMessages > 0 },
    // If that time is up, they still run before the hooks, because they would otherwise be lost.
    { stage: 'terminate', begin: () => this.#node.runWaitingMessages() },
  ];

  #begin(): void {
    const { drain, line } = this.#node;
    this.isOpen = line.hasBacklog;
    if (!this.isOpen) return;
    line.afterBacklog(() => {
      this.#postpone();
      this.isOpen = false;
      drain.checkNow?.();
    });
  }

  #postpone(): void {
    const { drain } = this.#node;
    if (this.isOpen) drain.postpone(drain.elapsedMs);
  }
}
