/** Counts how many of this node's recent calls of each kind have timed out, for `doctor`. */
import type { KindTimeouts } from '../../inspect/diagnosis.ts';
import { RecentCount } from '../../inspect/recent-count.ts';
import type { Clock } from '../../ports.ts';

/** Bounds the memory. Beyond this, the kind that was first called longest ago starts afresh. */
const MAX_KINDS = 1_024;
/** Bounds the size of a node's report. */
const MAX_REPORTED = 64;

export class TimeoutCounts {
  readonly #clock: Clock;
  readonly #kinds = new Map<string, Record<'answers' | 'timeouts', RecentCount>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a call that has ended. */
  add(kind: string, hasTimedOut: boolean): void {
    const counts = this.#kinds.get(kind) ?? this.#begin(kind);
    (hasTimedOut ? counts.timeouts : counts.answers).add();
  }

  #begin(kind: string) {
    const [oldest = ''] = this.#kinds.keys();
    if (this.#kinds.size >= MAX_KINDS) this.#kinds.delete(oldest);
    const counts = {
      answers: new RecentCount(this.#clock),
      timeouts: new RecentCount(this.#clock),
    };
    this.#kinds.set(kind, counts);
    return counts;
  }

  /** Includes kinds without timeouts, because `doctor` adds up the calls of all nodes. */
  report(): readonly KindTimeouts[] {
    return [...this.#kinds]
      .map(([kind, { answers, timeouts }]) => ({
        kind,
        calls: answers.sum + timeouts.sum,
        timeouts: timeouts.sum,
      }))
      .filter(({ calls }) => calls > 0)
      .sort((a, b) => b.timeouts - a.timeouts)
      .slice(0, MAX_REPORTED);
  }
}
