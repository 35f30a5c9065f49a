/** How long stays in a state usually are: a few hundred bytes, whatever their number. */

/** Four steps double the length, so that the answer is at most a fifth too high. */
const STEPS_PER_DOUBLE = 4;
/** Up to 35 years. */
const STEPS = 40 * STEPS_PER_DOUBLE;
const LEAST = 20;
const SHARE = 0.9;
/** Then each stay so far counts half: what was usual last week is no measure for today. */
const MOST = 4_096;

export class UsualStay {
  readonly #counts = new Uint16Array(STEPS);
  #total = 0;

  add(ms: number): void {
    const step = ms > 1 ? Math.floor(Math.log2(ms) * STEPS_PER_DOUBLE) : 0;
    const place = Math.min(step, STEPS - 1);
    this.#counts[place] = (this.#counts[place] ?? 0) + 1;
    this.#total += 1;
    if (this.#total >= MOST) this.#fade();
  }

  /** Nine of ten stays were shorter. Null after fewer than 20 stays. */
  get ms(): number | null {
    if (this.#total < LEAST) return null;
    let left = this.#total * SHARE;
    const place = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    return Math.round(2 ** ((place + 1) / STEPS_PER_DOUBLE));
  }

  #fade(): void {
    this.#total = 0;
    for (const [place, count] of this.#counts.entries()) {
      this.#counts[place] = count >> 1;
      this.#total += count >> 1;
    }
  }
}
