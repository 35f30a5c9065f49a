/**
 * Distinguishes a slow store from one that is merely working through the counts of many kinds, by
 * timing the gaps between its answers.
 */
import type { Clock } from '../../ports.ts';
import { WAIT_MS } from './last-known.ts';

export class CountProgress {
  readonly #clock: Clock;
  #open = 0;
  /** When the last count arrived, or when the idle store got a request. */
  #waitingSince = 0;
  #wasSlow = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the wait for the next count, or that for the last one, has reached `WAIT_MS`. */
  get isSlow(): boolean {
    return this.#wasSlow || (this.#open > 0 && this.#isOverdue());
  }

  async track<T>(count: Promise<T>): Promise<T> {
    if (this.#open === 0) this.#waitingSince = this.#clock.now();
    this.#open += 1;
    try {
      const result = await count;
      this.#wasSlow = this.#isOverdue();
      this.#waitingSince = this.#clock.now();
      return result;
    } finally {
      this.#open -= 1;
    }
  }

  #isOverdue(): boolean {
    return this.#clock.now() - this.#waitingSince >= WAIT_MS;
  }
}
