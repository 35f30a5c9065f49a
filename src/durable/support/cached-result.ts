import type { Clock } from '../../ports.ts';

/**
 * The fraction of time that may be spent on recomputing a result. At 1/20, a result that took 100
 * ms to compute is cached for 2 s.
 */
const SHARE = 1 / 20;
/**
 * The default upper bound on how long a result is cached. The cache time grows with the time that
 * the computation took. Without a bound, one unusually slow run, such as one that waited for a
 * lock, would leave a stale result for minutes. Normal runs stay below the bound, even when they
 * count a million entities.
 */
const MAX_CACHE_MS = 30_000;

/** Caches the result of slow work for all callers. The slower the work, the longer it is kept. */
export class CachedResult<T> {
  readonly #clock: Clock;
  readonly #work: () => Promise<T>;
  readonly #minMs: number;
  readonly #maxMs: number;
  #last: { readonly result: Promise<T>; until: number } | null = null;

  /** `leastMs` and `mostMs` are the lower and upper bounds on how long a result is cached. */
  constructor(clock: Clock, work: () => Promise<T>, { leastMs = 0, mostMs = MAX_CACHE_MS } = {}) {
    this.#clock = clock;
    this.#work = work;
    this.#minMs = leastMs;
    this.#maxMs = mostMs;
  }

  get(): Promise<T> {
    const startedAt = this.#clock.now();
    if (this.#last && startedAt < this.#last.until) return this.#last.result;
    const last = { result: this.#work(), until: Number.POSITIVE_INFINITY };
    this.#last = last;
    const keep = (leastMs: number) => () => {
      const now = this.#clock.now();
      last.until = now + Math.max(leastMs, Math.min((now - startedAt) / SHARE, this.#maxMs));
    };
    last.result.then(keep(this.#minMs), keep(0));
    return last.result;
  }
}
