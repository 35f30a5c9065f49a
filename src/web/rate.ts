import { WEB } from '../limits/web.ts';
import type { Limits } from './options.ts';

interface Bucket {
  readonly tokens: number;
  readonly at: number;
}

/**
 * Limits the rate of requests with a token bucket for each caller. A bucket that has refilled
 * completely is dropped. No timer is needed for that: the buckets are kept in two generations, and
 * the older one is discarded.
 */
export class Rate {
  readonly #perMs: number;
  readonly #burst: number;
  #recent = new Map<string, Bucket>();
  #older = new Map<string, Bucket>();
  #turnedAt = Number.NEGATIVE_INFINITY;

  constructor(limits: Pick<Limits, 'requestsPerSecond' | 'requestBurst'>) {
    this.#perMs = limits.requestsPerSecond / 1_000;
    this.#burst = limits.requestBurst;
  }

  /** Counts a request, unless the caller has made too many. */
  admits(caller: string, now: number): boolean {
    const haveOlderFilled = (now - this.#turnedAt) * this.#perMs >= this.#burst;
    if (haveOlderFilled || this.#recent.size >= WEB.maxCallers / 2) {
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#turnedAt = now;
    }
    const last = this.#recent.get(caller) ?? this.#older.get(caller);
    const refilled = last ? last.tokens + (now - last.at) * this.#perMs : this.#burst;
    const tokens = Math.min(this.#burst, refilled);
    const isAdmitted = tokens >= 1;
    this.#recent.set(caller, { tokens: isAdmitted ? tokens - 1 : tokens, at: now });
    return isAdmitted;
  }
}
