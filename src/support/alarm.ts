import type { Clock, Timer } from '../ports.ts';

/** A one-shot timer that can be rescheduled. */
export class Alarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  #timer: Timer | null = null;
  #atMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, ring: () => void) {
    this.#clock = clock;
    this.#ring = ring;
  }

  /** Schedules the alarm, replacing any previous schedule. An infinite delay stops it. */
  set(delayMs: number): void {
    this.stop();
    if (!Number.isFinite(delayMs)) return;
    this.#atMs = this.#clock.now() + delayMs;
    // Round the delay up. If the timer fired just before the deadline, its callback would find
    // nothing due and set the alarm again, in a busy loop.
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = null;
      this.#atMs = Number.POSITIVE_INFINITY;
      this.#ring();
    }, Math.ceil(delayMs));
  }

  /** Schedules the alarm, unless it is already set to fire sooner. */
  setWithin(delayMs: number): void {
    const atMs = this.#clock.now() + delayMs;
    if (!(atMs < this.#atMs)) return;
    this.set(delayMs);
    // Restore the deadline computed above. `set` has read the clock slightly later, and with its
    // later deadline, each further call for the same time would replace the timer.
    this.#atMs = atMs;
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#atMs = Number.POSITIVE_INFINITY;
  }
}
