/**
 * Counts how many attempts of a step have failed in a row after storing a new checkpoint. The node
 * keeps the counts, because an entity may be unloaded during each backoff.
 */

/**
 * The most steps that are tracked. The counts are used only for a warning, for which a sample of
 * the failing steps is enough.
 */
const MAX_STEPS = 1_000;
/** A step that has not failed for this long has probably ended, and makes room for another. */
const STALE_MS = 600_000;

interface Streak {
  readonly attempt: number;
  readonly length: number;
  readonly at: number;
}

export class ProgressStreaks {
  /** Ordered by the time of the last failure. */
  readonly #streaks = new Map<string, Streak>();

  /**
   * Records that an attempt of the step with this id has failed after storing a new checkpoint.
   * Returns how many consecutive attempts have failed in that way.
   */
  add(id: string, attempt: number, now: number): number {
    const before = this.#streaks.get(id);
    this.#streaks.delete(id);
    const [oldest] = this.#streaks;
    if (oldest && now - oldest[1].at > STALE_MS) this.#streaks.delete(oldest[0]);
    const length = before?.attempt === attempt - 1 ? before.length + 1 : 1;
    if (this.#streaks.size < MAX_STEPS) this.#streaks.set(id, { attempt, length, at: now });
    return length;
  }
}
