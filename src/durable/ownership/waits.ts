import type { Clock, Timer } from '../../ports.ts';

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimeout(resolve, ms);
  });
}

/** Resolves when the work has ended or failed, or after `ms`. */
export function atMost(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.setTimeout(resolve, ms);
    const over = () => {
      clock.clearTimeout(timer);
      resolve();
    };
    work.then(over, over);
  });
}

/** One timer that can be set again. */
export class Alarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  #timer: Timer | null = null;
  #atMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, ring: () => void) {
    this.#clock = clock;
    this.#ring = ring;
  }

  /** Replaces an earlier time. An infinite delay stops the alarm. */
  set(delayMs: number): void {
    this.stop();
    if (!Number.isFinite(delayMs)) return;
    this.#atMs = this.#clock.now() + delayMs;
    // Rounded down by a hair, the time has not come when the alarm rings, which would ring for
    // ever.
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = null;
      this.#atMs = Number.POSITIVE_INFINITY;
      this.#ring();
    }, Math.ceil(delayMs));
  }

  /** Keeps an earlier time. */
  setWithin(delayMs: number): void {
    if (this.#clock.now() + delayMs < this.#atMs) this.set(delayMs);
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#atMs = Number.POSITIVE_INFINITY;
  }
}

/** The pause after so many failures of the store in a row: it doubles from 25 ms to 800 ms. */
export function backoffMs(failures: number): number {
  return 25 * 2 ** Math.min(failures, 5);
}
