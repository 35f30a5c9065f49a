/** Counts how many of this node's recent calls of each kind have timed out, for `doctor`. */
import type { KindTimeouts } from '../../inspect/diagnosis.ts';
import { RecentCount } from '../../inspect/recent-count.ts';
import type { Clock } from '../../ports.ts';

/** Bounds the memory and the report. Further kinds are counted once others have recovered. */
const MAX_KINDS = 64;

export class TimeoutCounts {
  readonly #clock: Clock;
  /** Contains only the kinds with a recent timeout, so that healthy calls cost almost nothing. */
  readonly #kinds = new Map<string, Record<'answers' | 'timeouts', RecentCount>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a call that has ended. */
  add(kind: string, hasTimedOut: boolean): void {
    if (hasTimedOut) return this.#addTimeout(kind);
    const counts = this.#kinds.get(kind);
    if (counts?.timeouts.sum === 0) this.#kinds.delete(kind);
    else counts?.answers.add();
  }

  #addTimeout(kind: string): void {
    if (!this.#kinds.has(kind) && this.report().length < MAX_KINDS) {
      const [answers, timeouts] = [new RecentCount(this.#clock), new RecentCount(this.#clock)];
      this.#kinds.set(kind, { answers, timeouts });
    }
    this.#kinds.get(kind)?.timeouts.add();
  }

  /** Also forgets the kinds that have recovered. */
  report(): readonly KindTimeouts[] {
    for (const [kind, { timeouts }] of this.#kinds)
      if (timeouts.sum === 0) this.#kinds.delete(kind);
    return [...this.#kinds].map(([kind, { answers, timeouts }]) => ({
      kind,
      calls: answers.sum + timeouts.sum,
      timeouts: timeouts.sum,
    }));
  }
}
