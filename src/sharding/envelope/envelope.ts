import { isBytes } from '../../codec/realm.ts';
import {
  InvalidEnvelopeError,
  InvalidShardingOptionError,
  PayloadTooLargeError,
} from '../../errors/sharding.ts';
import { preview } from '../../errors.ts';
import { SHARDING } from '../../limits/sharding.ts';
import type { Clock } from '../../ports.ts';
import { systemClock } from '../../system/clock.ts';
import { MAX_SHARDS } from '../shards/hash.ts';
import { type Bytes, isDetached, toBytes } from './bytes.ts';
import { beyondLimit, checkHeaders, copyHeaders, type Headers, MAX_UTF8_BYTES } from './headers.ts';

export interface EnvelopeInit {
  readonly shard: number;
  readonly type: string;
  readonly data?: Bytes | undefined;
  readonly headers?: Headers | undefined;
  /** Time to live in milliseconds. Default 0, which means no limit. */
  readonly ttlMs?: number | undefined;
  /**
   * The creation time in milliseconds since 1970, on the sender's clock. Default 0, in which case
   * the sender sets it if the envelope has a TTL.
   */
  readonly createdAtMs?: number | undefined;
}

/** Modifies the fields of an envelope before it is created. See `withHeader` and `withTtl`. */
export type EnvelopeOption = (init: EnvelopeInit) => EnvelopeInit;

/** Sets a header. A later value replaces an earlier value of the same name. */
export function withHeader(name: string, value: string): EnvelopeOption {
  return (init) => ({ ...init, headers: { ...init.headers, [name]: value } });
}

/**
 * Sets the time to live in milliseconds, rounded up. 0 means no limit.
 *
 * The TTL does not depend on synchronised clocks, and time in send queues does not count towards
 * it. When it has expired, the caller waits up to 0.5 s more to learn whether a handler had
 * started.
 *
 * @throws InvalidShardingOptionError
 */
export function withTtl(ttlMs: number): EnvelopeOption {
  if (!isTime(ttlMs)) {
    throw new InvalidShardingOptionError('the TTL must be 0 ms or more', ttlMs);
  }
  const wholeMs = Math.ceil(ttlMs);
  return (init) => ({ ...init, ttlMs: wholeMs });
}

/** The clocks that measure the age of an envelope. */
type EnvelopeClock = Pick<Clock, 'now' | 'wallNow'>;

/**
 * A message to a shard. Its age is measured on the local monotonic clock, and only the remaining
 * TTL is transmitted, so a wrong or jumping wall clock cannot expire a message.
 */
export class Envelope {
  readonly shard: number;
  readonly type: string;
  readonly data: Uint8Array;
  readonly headers: Headers;
  readonly ttlMs: number;
  readonly createdAtMs: number;
  readonly #clock: EnvelopeClock;
  /** The expiry time, on the monotonic clock. */
  readonly #expiresAt: number;

  /**
   * For a received envelope, pass the remaining TTL as `leftMs`. It cannot be computed reliably
   * from the creation time, which comes from another host's clock.
   */
  constructor(init: EnvelopeInit, dates: EnvelopeClock = systemClock, leftMs?: number) {
    const { ttlMs = 0, createdAtMs = 0 } = init;
    this.shard = init.shard;
    this.type = init.type;
    this.data = toBytes(init.data);
    this.headers = copyHeaders(init.headers);
    this.ttlMs = ttlMs;
    this.createdAtMs = createdAtMs;
    this.#clock = dates;
    const canExpire = ttlMs > 0 && createdAtMs > 0;
    this.#expiresAt = canExpire
      ? dates.now() + (leftMs ?? ttlMs - (dates.wallNow() - createdAtMs))
      : Number.POSITIVE_INFINITY;
  }

  /**
   * Creates an envelope from its fields or from another envelope, even one from a second copy of
   * this package.
   *
   * @throws InvalidEnvelopeError
   */
  static from(given: Envelope | EnvelopeInit, dates: EnvelopeClock): Envelope {
    if (given instanceof Envelope) return given;
    if (typeof given !== 'object' || given === null) {
      const text = `it must be an \`Envelope\` or its fields, got ${preview(given)}`;
      throw new InvalidEnvelopeError(text);
    }
    return 'stamped' in given ? (given as Envelope) : new Envelope(given, dates);
  }

  getHeader(name: string): string | undefined {
    return Object.hasOwn(this.headers, name) ? this.headers[name] : undefined;
  }

  /** Whether the TTL has expired. False if there is no TTL or no creation time. */
  expired(): boolean {
    return this.#expiresAt !== Number.POSITIVE_INFINITY && this.#clock.now() > this.#expiresAt;
  }

  /**
   * The remaining TTL in milliseconds. 0 if it has expired, or without a TTL or a creation time.
   */
  ttl(): number {
    if (this.#expiresAt === Number.POSITIVE_INFINITY) return 0;
    return Math.max(0, this.#expiresAt - this.#clock.now());
  }

  /**
   * Starts the TTL now. Returns the same envelope if the TTL has already started or there is none.
   */
  stamped(dates: EnvelopeClock): Envelope {
    if (this.ttlMs <= 0 || this.createdAtMs > 0) return this;
    return new Envelope({ ...this, createdAtMs: dates.wallNow() }, dates);
  }

  /** @throws ReservedHeaderError, InvalidEnvelopeError, PayloadTooLargeError */
  validate(): void {
    const { shard, type, data, ttlMs, createdAtMs } = this;
    if (!Number.isInteger(shard) || shard < 0 || shard >= MAX_SHARDS) {
      throw new InvalidEnvelopeError('the shard must be a non-negative integer', shard);
    }
    checkType(type);
    if (!isBytes(data)) throw new InvalidEnvelopeError('the data must be bytes');
    if (isDetached(data)) {
      throw new InvalidEnvelopeError('the data was transferred to another thread');
    }
    if (!isTime(ttlMs)) throw new InvalidEnvelopeError('the TTL must be 0 ms or more', ttlMs);
    if (!isTime(createdAtMs)) {
      throw new InvalidEnvelopeError('the creation time must be 0 or more', createdAtMs);
    }
    checkHeaders(this.headers);
    if (data.length > SHARDING.maxPayloadBytes) {
      throw new PayloadTooLargeError('request', data.length, SHARDING.maxPayloadBytes);
    }
  }
}

function checkType(type: unknown): void {
  if (typeof type !== 'string' || type === '' || !type.isWellFormed()) {
    throw new InvalidEnvelopeError('the type must be a well-formed, non-empty string');
  }
  if (MAX_UTF8_BYTES * type.length <= SHARDING.maxTypeBytes) return;
  const bytes = Buffer.byteLength(type);
  if (bytes <= SHARDING.maxTypeBytes) return;
  throw beyondLimit(`the type has ${bytes} bytes`, SHARDING.maxTypeBytes);
}

function isTime(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && value < Number.POSITIVE_INFINITY;
}
