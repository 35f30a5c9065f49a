/** Keeps the last result of a read that may take longer than a poll can wait. */

import type { Clock } from '../../ports.ts';
import { atMost } from '../../support/timers.ts';

/**
 * The longest time that a poll waits for a read, so that a frozen node or a slow store does not
 * hold up the rest of a view.
 */
export const WAIT_MS = 1_500;

export interface Known<T> {
  readonly value: T;
  /** When the read began, in milliseconds since 1970. */
  readonly at: number;
  /** Set while reads fail or take longer than `WAIT_MS`. */
  readonly isLate: boolean;
}

export class LastKnown<T> {
  readonly #clock: Clock;
  #last: Omit<Known<T>, 'isLate'> | undefined;
  #pending: { readonly done: Promise<void>; readonly since: number } | undefined;
  #endedAt: number;
  #isExpired = false;
  #wasLate = false;
  #hasFailed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endedAt = clock.now();
  }

  /**
   * Returns the last result, and reads again if it is older than `keepMs(result)`. A read that
   * takes too long continues in the background, for a later call. Resolves to undefined until a
   * read has succeeded, and never rejects.
   */
  async get(read: () => Promise<T>, keepMs: (last: T) => number): Promise<Known<T> | undefined> {
    const clock = this.#clock;
    const isFresh =
      this.#last && !this.#isExpired && clock.now() - this.#endedAt < keepMs(this.#last.value);
    if (!isFresh) this.#pending ??= { since: clock.now(), done: this.#read(read) };
    const pending = this.#pending;
    const leftMs = pending ? pending.since + WAIT_MS - clock.now() : 0;
    if (pending && leftMs > 0) await atMost(clock, Math.ceil(leftMs), pending.done);
    const isLate = this.#wasLate || (pending !== undefined && pending === this.#pending);
    return this.#last && { ...this.#last, isLate };
  }

  /** Whether the last read that has ended was a failure. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** The time since the last result arrived, or the wait for the first one so far. */
  get ageMs(): number {
    return this.#clock.now() - this.#endedAt;
  }

  /** Makes the next call read again. */
  expire(): void {
    this.#isExpired = true;
  }

  async #read(read: () => Promise<T>): Promise<void> {
    const [at, startedAt] = [this.#clock.wallNow(), this.#clock.now()];
    this.#isExpired = false;
    await Promise.resolve()
      .then(read)
      .then(
        (value) => {
          this.#last = { value, at };
          this.#hasFailed = false;
          this.#endedAt = this.#clock.now();
          this.#wasLate = this.#endedAt - startedAt > WAIT_MS;
        },
        () => {
          this.#isExpired = true;
          this.#wasLate = true;
          this.#hasFailed = true;
        },
      );
    this.#pending = undefined;
  }
}
