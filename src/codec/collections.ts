/**
 * Builds sets and maps from a peer's values, with a defence against hash flooding. V8 hashes
 * numbers without a secret seed, unlike strings. With colliding numbers, each insertion takes as
 * long as all earlier ones together, and 65,000 numbers take seconds. Which numbers collide depends
 * on the version of V8, so the attack is detected by the time that insertions take.
 */
import { FIXED } from '../limits.ts';
import { MalformedError } from './malformed.ts';
import { isNumbered } from './numbered-keys.ts';

/**
 * The number of insertions between two reads of the clock. One record holds at most about 250 times
 * this many values.
 */
const STEP = 256;
/** The time allowed for `STEP` insertions, on a slow and busy machine. */
const FAIR_STEP_MS = 0.25;

export class Collections {
  readonly #now: () => number;
  /**
   * The time that insertions have taken beyond `FAIR_STEP_MS` per step, in total. A faster step
   * reduces it.
   */
  #excessMs = 0;

  /** `now` returns milliseconds, as `Clock.now`. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Starts a new record, with no excess. */
  begin(): void {
    this.#excessMs = 0;
  }

  set(values: readonly unknown[]): Set<unknown> {
    const set = new Set<unknown>();
    this.#fill(values.length, values.some(isNumber), (i) => set.add(values[i]));
    return set;
  }

  /** Builds a map from alternating keys and values. */
  map(parts: readonly unknown[]): Map<unknown, unknown> {
    if (parts.length % 2 !== 0) throw new MalformedError('a map has a key without a value');
    const map = new Map<unknown, unknown>();
    const isWatched = parts.some((part, at) => at % 2 === 0 && isNumber(part));
    this.#fill(parts.length / 2, isWatched, (i) => map.set(parts[2 * i], parts[2 * i + 1]));
    return map;
  }

  #fill(count: number, isWatched: boolean, put: (i: number) => void): void {
    let i = 0;
    while (isWatched && i + STEP < count) {
      const startedAt = this.#now();
      for (const end = i + STEP; i < end; i += 1) put(i);
      // Cap each step's time, since a pause of the whole process is not the peer's fault.
      const tookMs = Math.min(this.#now() - startedAt, FIXED.maxCollectingMs / 5);
      this.#excessMs = Math.max(0, this.#excessMs + tookMs - FAIR_STEP_MS);
      if (this.#excessMs > FIXED.maxCollectingMs) {
        throw new MalformedError('the numbers in a set or map cause too many hash collisions');
      }
    }
    for (; i < count; i += 1) put(i);
  }
}

/** Strings of digits count too: some versions of V8 use their numeric value as the hash. */
function isNumber(value: unknown): boolean {
  if (typeof value === 'string') return isNumbered(value);
  return typeof value === 'number' || typeof value === 'bigint';
}
