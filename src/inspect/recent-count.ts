import type { Clock } from '../ports.ts';
import { RECENT_MINUTES } from './service-reports.ts';

const MINUTE_MS = 60_000;

/** Counts what has happened within `RECENT_MINUTES`. */
export class RecentCount {
  readonly #clock: Clock;
  /** The count of each minute in which something has happened, the latest first. */
  #counts: { readonly minute: number; count: number }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get sum(): number {
    return this.#recentAt(this.#minute).reduce((sum, { count }) => sum + count, 0);
  }

  add(): void {
    const minute = this.#minute;
    const latest = this.#counts[0];
    if (latest?.minute === minute) latest.count += 1;
    else this.#counts = [{ minute, count: 1 }, ...this.#recentAt(minute)];
  }

  get #minute(): number {
    return Math.floor(this.#clock.now() / MINUTE_MS);
  }

  #recentAt(present: number) {
    return this.#counts.filter(({ minute }) => minute >= present - RECENT_MINUTES);
  }
}
