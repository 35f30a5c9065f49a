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

/** The lower and upper bounds on how long a result is cached. */
interface Bounds<T> {
  readonly leastMs?: number | undefined;
  readonly mostMs?: number | undefined;
  /** Replaces `mostMs` for some results. */
  mostMsOf?(result: T): number | undefined;
}

/** Caches the result of slow work for all callers. The slower the work, the longer it is kept. */
export class CachedResult<T> {
  readonly #clock: Clock;
  readonly #work: () => Promise<T>;
  readonly #minMs: number;
  readonly #maxMs: number;
  readonly #maxMsOf: Bounds<T>['mostMsOf'];
  #last: { readonly result: Promise<T>; until: number } | null = null;

  constructor(
    clock: Clock,
    work: () => Promise<T>,
    { leastMs = 0, mostMs = MAX_CACHE_MS, mostMsOf }: Bounds<T> = {},
  ) {
    this.#clock = clock;
    this.#work = work;
    this.#minMs = leastMs;
    this.#maxMs = mostMs;
    this.#maxMsOf = mostMsOf;
  }

  get(): Promise<T> {
    const startedAt = this.#clock.now();
    if (this.#last && startedAt < this.#last.until) return this.#last.result;
    const last = { result: this.#work(), until: Number.POSITIVE_INFINITY };
    this.#last = last;
    const keep = (leastMs: number, mostMs = this.#maxMs) => {
      const now = this.#clock.now();
      last.until = now + Math.max(leastMs, Math.min((now - startedAt) / SHARE, mostMs));
    };
    last.result.then(
      (result) => keep(this.#minMs, this.#maxMsOf?.(result)),
      () => keep(0),
    );
    return last.result;
  }
}
