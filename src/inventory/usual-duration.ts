/** Estimates the usual duration of visits to a state, in a constant few hundred bytes. */

/** The histogram has four buckets for each doubling, so an estimate is at most a fifth too high. */
const STEPS_PER_DOUBLE = 4;
/** The number of buckets, which cover durations of up to 35 years. */
const STEPS = 40 * STEPS_PER_DOUBLE;
const LEAST = 20;
const SHARE = 0.9;
/** At this count all earlier visits are weighted by half, so that recent ones matter most. */
const MOST = 4_096;

export class UsualDuration {
  readonly #counts = new Uint16Array(STEPS);
  #total = 0;

  add(ms: number): void {
    const step = ms > 1 ? Math.floor(Math.log2(ms) * STEPS_PER_DOUBLE) : 0;
    const index = Math.min(step, STEPS - 1);
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#total += 1;
    if (this.#total >= MOST) this.#fade();
  }

  /** The 90th percentile of the durations. Null until 20 visits have ended. */
  get ms(): number | null {
    if (this.#total < LEAST) return null;
    let left = this.#total * SHARE;
    const index = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    return Math.round(2 ** ((index + 1) / STEPS_PER_DOUBLE));
  }

  #fade(): void {
    this.#total = 0;
    for (const [index, count] of this.#counts.entries()) {
      this.#counts[index] = count >> 1;
      this.#total += count >> 1;
    }
  }
}
