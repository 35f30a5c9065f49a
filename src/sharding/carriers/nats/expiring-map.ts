import { Deadlines } from '../../../actors/association/deadlines.ts';
import type { Clock } from '../../../ports.ts';

/** Maximum number of entries, however small they are. */
const MAX_ENTRIES = 10_000;

interface Expiring<T> {
  readonly value: T;
  readonly bytes: number;
  until: number;
}

/** A map with expiry and a limit in bytes, for data that another node may never ask for. */
export class ExpiringMap<T> {
  readonly #entries = new Map<string, Expiring<T>>();
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #expireAfterMs: number;
  readonly #expired: (key: string, value: T) => void;
  readonly #deadlines: Deadlines;
  #bytes = 0;
  #emptied: () => void = () => {};

  /** `expired` is called with each expired entry. */
  constructor(
    clock: Clock,
    maxBytes: number,
    expireAfterMs: number,
    expired: (key: string, value: T) => void = () => {},
  ) {
    this.#clock = clock;
    this.#maxBytes = maxBytes;
    this.#expireAfterMs = expireAfterMs;
    this.#expired = expired;
    this.#deadlines = new Deadlines(clock, (now) => this.#expire(now));
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Returns false when the limits are reached. */
  put(key: string, bytes: number, value: T): boolean {
    this.take(key);
    if (this.size >= MAX_ENTRIES || this.#bytes + bytes > this.#maxBytes) return false;
    this.#bytes += bytes;
    const until = this.#clock.now() + this.#expireAfterMs;
    this.#entries.set(key, { value, bytes, until });
    this.#deadlines.expect(until);
    return true;
  }

  /** Returns an entry, and restarts its expiry. */
  get(key: string): T | undefined {
    const entry = this.#entries.get(key);
    if (entry) entry.until = this.#clock.now() + this.#expireAfterMs;
    return entry?.value;
  }

  take(key: string): T | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#bytes -= entry.bytes;
    if (this.size === 0) this.#emptied();
    return entry.value;
  }

  /** Resolves once the map is empty. */
  async emptied(): Promise<void> {
    if (this.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#emptied = resolve;
    });
  }

  /** Removes and returns all entries. */
  clear(): ReadonlyMap<string, T> {
    const values = new Map([...this.#entries].map(([key, { value }]) => [key, value]));
    this.#entries.clear();
    this.#bytes = 0;
    this.#deadlines.rest();
    this.#emptied();
    return values;
  }

  /** Removes and returns all entries, and stops the timer for good. */
  stop(): ReadonlyMap<string, T> {
    const values = this.clear();
    this.#deadlines.stop();
    return values;
  }

  #expire(now: number): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const [key, { until, value }] of this.#entries) {
      if (until <= now) {
        this.take(key);
        this.#expired(key, value);
      } else earliest = Math.min(earliest, until);
    }
    return earliest;
  }
}
