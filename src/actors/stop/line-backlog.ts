/** What a stop does about the work that waits in the line for the node's thread. */
import type { WorkLine } from '../../load/work-line.ts';
import { type Drain, POLL_MS } from './drain.ts';
import { hasOpen, type OpenWork, type WorkSource } from './work-source.ts';

interface BacklogHost {
  readonly drain: Drain;
  readonly line: WorkLine;
  readonly waitingMessages: number;
  runWaitingMessages(): void;
}

export class LineBacklog {
  /** True from the beginning of a stop until the messages that were read by then have run. */
  isOpen = false;
  /** The entities whose stored effects wait in the line. */
  readonly withEffects = new Set<object>();
  /**
   * The entities that have run a part of the effects of a record. If a stop cut such an entity off,
   * its next owner would repeat that part, so the rest belongs to the backlog.
   */
  readonly halfDone = new Set<object>();
  /** Those of them that the stop waits for. It is null until the waiting messages have run. */
  #awaited: object[] | null = null;
  /** The entities whose effects waited at the end of the backlog. They extend the limit. */
  #firstEffects: OpenWork[] | undefined;
  #effectsUntil = 0;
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
      poll: () => this.#poll(),
      isAwaited: () => this.isOpen,
    },
    // The messages that are read later have only the time of other work.
    { stage: 'work', isAwaited: () => this.#node.waitingMessages > 0 },
    {
      // The last node has no successor that would run these. Their steps no longer start, though.
      stage: 'work',
      name: 'entities whose actions wait',
      count: () => this.withEffects.size,
      poll: () => this.#pollEffects(),
      extendsTo: () => this.#effectsUntil,
    },
    // If that time is up, they still run before the hooks, because they would otherwise be lost.
    { stage: 'terminate', begin: () => this.#node.runWaitingMessages() },
  ];

  #begin(): void {
    const { drain, line } = this.#node;
    this.isOpen = line.hasBacklog || this.halfDone.size > 0;
    if (!this.isOpen) return;
    line.afterBacklog(() => {
      this.#awaited = [...this.halfDone];
      drain.checkNow?.();
    });
  }

  #pollEffects(): void {
    if (this.isOpen) return;
    const { drain, line } = this.#node;
    this.#firstEffects ??= [...this.withEffects].map((each) => () => this.withEffects.has(each));
    if (line.hasEffects && hasOpen(this.#firstEffects))
      this.#effectsUntil = drain.elapsedMs + POLL_MS;
  }

  #poll(): void {
    if (!this.isOpen) return;
    const { drain } = this.#node;
    drain.postpone(drain.elapsedMs);
    this.isOpen = this.#awaited?.some((entity) => this.halfDone.has(entity)) ?? true;
  }
}
