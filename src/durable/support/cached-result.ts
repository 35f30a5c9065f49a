import type { Clock } from '../../ports.ts';

/**
 * The fraction of time that may be spent on recomputing a result. At 1/20, a result that took 100
 * ms to compute is cached for 2 s.
 */
const SHARE = 1 / 20;
/**
 * The default limit on how long a result is cached. Slower work is cached for longer, so without a
 * limit one accidental delay, such as a lock wait, would keep a stale result for minutes. Normal
 * work, even a count of a million entities, does not reach the limit.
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
