/** Entries with a count of 0 may stay: this many, plus as many as there are messages. */
const SPARE_TARGETS = 64;

/**
 * Counts the waiting messages of each target. A count of 0 stays for a while: V8 rebuilds a `Map`
 * as entries come and go, and beside large messages this causes more full garbage collections.
 */
export class TargetCounts {
  readonly #counts = new Map<number, number>();
  #messages = 0;

  /** The number of targets in memory. */
  get size(): number {
    return this.#counts.size;
  }

  has(target: number): boolean {
    return (this.#counts.get(target) ?? 0) > 0;
  }

  add(target: number): void {
    this.#messages += 1;
    this.#counts.set(target, (this.#counts.get(target) ?? 0) + 1);
  }

  remove(target: number): void {
    this.#messages -= 1;
    this.#counts.set(target, (this.#counts.get(target) ?? 0) - 1);
    if (this.#counts.size <= SPARE_TARGETS + 2 * this.#messages) return;
    for (const [known, count] of this.#counts) if (count === 0) this.#counts.delete(known);
  }

  clear(): void {
    this.#messages = 0;
    this.#counts.clear();
  }
}
