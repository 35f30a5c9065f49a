/**
 * Builds sets and maps of values chosen by a peer. V8 finds numbers in a set by a public hash (the
 * hash of texts has a secret). With colliding numbers each insertion takes as long as all earlier
 * ones together, and 65,000 numbers take seconds. Which numbers collide depends on the version of
 * V8, so the time of the insertions decides.
 */
import { FIXED } from '../limits.ts';
import { MalformedError } from './malformed.ts';
import { isNumbered } from './numbered-keys.ts';

/** The insertions between two looks at the clock. A record holds at most 250 times as many. */
const STEP = 256;
/** The time allowed for `STEP` insertions, on a slow and busy machine. */
const FAIR_STEP_MS = 0.25;

export class Collections {
  readonly #now: () => number;
  /** The time spent above the allowed time. Faster steps lower the excess. */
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
      // A pause of the whole process is no fault of the peer, and counts as a short one.
      const tookMs = Math.min(this.#now() - startedAt, FIXED.maxCollectingMs / 5);
      this.#excessMs = Math.max(0, this.#excessMs + tookMs - FAIR_STEP_MS);
      if (this.#excessMs > FIXED.maxCollectingMs) {
        throw new MalformedError('the numbers in a set or map cause too many hash collisions');
      }
    }
    for (; i < count; i += 1) put(i);
  }
}

/** In some versions of V8 the hash of a text of digits is the number itself. */
function isNumber(value: unknown): boolean {
  if (typeof value === 'string') return isNumbered(value);
  return typeof value === 'number' || typeof value === 'bigint';
}
