import type { Clock } from '../ports.ts';
import { RECENT_MINUTES } from './service-reports.ts';

const MINUTE_MS = 60_000;

/** Counts what has happened within `RECENT_MINUTES`. */
export class RecentCount {
  readonly #clock: Clock;
  readonly #byMinute = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get sum(): number {
    this.#forgetOldMinutes();
    return [...this.#byMinute.values()].reduce((sum, count) => sum + count, 0);
  }

  add(): void {
    const minute = this.#forgetOldMinutes();
    this.#byMinute.set(minute, (this.#byMinute.get(minute) ?? 0) + 1);
  }

  /** Returns the present minute. */
  #forgetOldMinutes(): number {
    const present = Math.floor(this.#clock.now() / MINUTE_MS);
    for (const minute of this.#byMinute.keys()) {
      if (minute < present - RECENT_MINUTES) this.#byMinute.delete(minute);
    }
    return present;
  }
}
