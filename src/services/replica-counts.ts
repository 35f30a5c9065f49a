/** Counts the calls and failures of one replica, for `ls services`, `doctor` and the console. */
import { shortened } from '../errors/short-text.ts';
import { RecentCount } from '../inspect/recent-count.ts';
import {
  type CallFailure,
  RECENT_MINUTES,
  type ReplicaReport,
} from '../inspect/service-reports.ts';
import { SERVICES } from '../limits/services.ts';
import type { Clock } from '../ports.ts';

const MINUTE_MS = 60_000;

type Failure = Omit<CallFailure, 'agoMs'> & { readonly at: number };

/** Failures in a row, with the time of the last one. */
interface Streak {
  readonly count: number;
  readonly at: number;
}

export class ReplicaCounts {
  calls = 0;
  readonly #clock: Clock;
  readonly #failures: RecentCount;
  readonly #methodStreaks = new Map<string, Streak>();
  #streak: Streak | undefined;
  #lastFailure: Failure | null = null;
  #lastBug: Failure | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#failures = new RecentCount(clock);
  }

  succeeded(method: string): void {
    this.#streak = undefined;
    if (this.#methodStreaks.size > 0) this.#methodStreaks.delete(method);
  }

  /** `error` must contain no secrets. */
  failed(method: string, error: string, location: string | null = null): void {
    const at = this.#clock.now();
    this.#failures.add();
    const extended = (streak: Streak | undefined) => ({ count: (streak?.count ?? 0) + 1, at });
    this.#streak = extended(this.#streak);
    this.#methodStreaks.set(method, extended(this.#methodStreaks.get(method)));
    this.#lastFailure = {
      method,
      error: shortened(error, SERVICES.maxReportedLength),
      location,
      at,
    };
  }

  threw(method: string, error: string, location: string | null): void {
    this.failed(method, error, location);
    this.#lastBug = this.#lastFailure;
  }

  /** Forgets the failures in a row, because the methods have been replaced. */
  forgetStreaks(): void {
    this.#streak = undefined;
    this.#methodStreaks.clear();
  }

  /** `blocking` names the methods that cannot fail again, because they hang in all their slots. */
  report(blocking: readonly string[]): Omit<ReplicaReport, 'service' | 'running'> {
    const now = this.#clock.now();
    const isFailing = ({ count, at }: Streak) =>
      count >= SERVICES.maxFailures && now - at < RECENT_MINUTES * MINUTE_MS;
    const streaks = [...this.#methodStreaks].filter(([, streak]) => isFailing(streak));
    const failing = [...new Set([...streaks.map(([method]) => method), ...blocking])];
    const reported = ({ at, ...rest }: Failure) => ({ ...rest, agoMs: Math.round(now - at) });
    return {
      calls: this.calls,
      recentFailures: this.#failures.sum,
      isFailing: failing.length > 0 || (this.#streak !== undefined && isFailing(this.#streak)),
      failingMethods: failing.slice(0, SERVICES.maxReportedMethods),
      lastFailure: this.#lastFailure && reported(this.#lastFailure),
      lastBug: this.#lastBug && reported(this.#lastBug),
    };
  }
}
