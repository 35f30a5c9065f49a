import type { Observable } from 'rxjs';
import { isServiceCall } from '../../actors/association/deadlines.ts';
import { eventsOf } from '../../actors/refs/observe.ts';
import { copyOfOptions } from '../../codec/copy.ts';
import { trackCall } from '../../errors/first-calls.ts';
import { KeyRequiredError } from '../../errors/handlers.ts';
import { InvalidShardError, InvalidShardingOptionError } from '../../errors/sharding.ts';
import type { Clock } from '../../ports.ts';
import { systemClock } from '../../system/clock.ts';
import type { Bytes } from '../envelope/bytes.ts';
import { Envelope, type EnvelopeInit, type EnvelopeOption } from '../envelope/envelope.ts';
import { checkKeyLength, headersWithKey } from '../envelope/headers.ts';
import { checkOptionNames, timeOption } from '../requests/options.ts';
import { markSendErrors } from '../requests/send-errors.ts';
import type { ClientTransport, NotifyFailure, RequestOptions } from '../requests/transport.ts';
import { checkPart, checkShardCount, KeyShards } from '../shards/hash.ts';
import { type ClientOption, ScopedClient } from './scoped-client.ts';

const REQUEST_OPTIONS = ['timeoutMs', 'signal', 'within'];

const OPTIONS = ['transport', 'numShards', 'seed', 'envelopeOptions', 'timeoutMs', 'clock'];

export interface ClientOptions {
  /** The transport that delivers requests to the nodes. */
  readonly transport: ClientTransport;
  /**
   * The number of shards. All nodes and clients must use the same values for `numShards` and
   * `seed`. Otherwise a client sends a key to the wrong shard.
   */
  readonly numShards: number;
  /** The seed for hashing keys to shards. Default: none. */
  readonly seed?: string | undefined;
  /**
   * Options that apply to all messages. A client from `key()` or `shard()`, or a single call, can
   * override them.
   */
  readonly envelopeOptions?: readonly EnvelopeOption[] | undefined;
  /**
   * The timeout for requests that do not set their own, in milliseconds. If it is not set, the
   * timeout is the remaining time of the handler passed as `within`. Without such a handler it is
   * the message's TTL, and without a TTL it is 5,000.
   */
  readonly timeoutMs?: number | undefined;
  /** The clock for message timestamps. Pass `node.clock` in a simulation. */
  readonly clock?: Clock | undefined;
}

/**
 * Sends messages to a shard, which you address either by its number or by a key that hashes to it.
 *
 * A request arrives at most once, as a copy, and ends with one reply or a `ShardingError`.
 *
 * @example
 * ```ts
 * import { Client, memoryTransport, message, messageHandler, Node, on } from 'chartmesh/sharding';
 *
 * const greet = message<{ name: string }, string>('greet');
 * const transport = memoryTransport();
 * const handler = messageHandler(on(greet, ({ name }) => `Hello, ${name}`));
 * const node = new Node({ transport, shards: [0], handler });
 * node.run().catch(console.error);
 * await node.started;
 *
 * const client = new Client({ transport, numShards: 1 });
 * console.log(await client.key('tenant-1').request(greet, { name: 'Ada' }));
 * await transport.close();
 * ```
 */
export class Client {
  readonly numShards: number;
  readonly seed: string;
  /**
   * Emits each one-way message (`notify`) that fails after its call has returned, from any client
   * of this transport.
   *
   * Without a subscriber, the first failure is reported as a process warning.
   */
  readonly failures$: Observable<NotifyFailure>;
  readonly #transport: ClientTransport;
  readonly #options: readonly ClientOption[];
  readonly #keyShards: KeyShards;
  readonly #clock: Clock;

  /** @throws InvalidShardingOptionError, InvalidShardCountError, UnhashableTextError */
  constructor(options: ClientOptions) {
    checkOptionNames(options, OPTIONS);
    const { transport, numShards, seed = '', clock = systemClock } = options;
    const { envelopeOptions = [], timeoutMs } = options;
    if (typeof transport?.request !== 'function') {
      throw new InvalidShardingOptionError('transport is required', transport);
    }
    checkShardCount(numShards);
    if (numShards === 0) throw new InvalidShardingOptionError('numShards must be 1 or more');
    checkPart('seed', seed);
    if (
      !Array.isArray(envelopeOptions) ||
      !envelopeOptions.every((option) => typeof option === 'function')
    ) {
      throw new InvalidShardingOptionError('envelopeOptions must be an array of functions');
    }
    if (timeoutMs !== undefined) timeOption(options, 'timeoutMs', { timeoutMs });
    this.numShards = numShards;
    this.seed = seed;
    this.#transport = transport;
    this.#clock = clock;
    this.#keyShards = new KeyShards(numShards, seed);
    this.#options = timeoutMs === undefined ? envelopeOptions : [...envelopeOptions, { timeoutMs }];
    this.failures$ = eventsOf((listener) => transport.onNotifyFailure(listener));
  }

  /** The shard of a key. @throws KeyRequiredError, UnhashableTextError */
  shardOf(key: string): number {
    if (key === '') throw new KeyRequiredError();
    return this.#keyShards.shardOf(key);
  }

  /**
   * Sends a request to a shard. Resolves to the reply's bytes, or rejects with a `ShardingError`.
   */
  requestShard(
    shard: number,
    type: string,
    data?: Bytes,
    ...options: readonly ClientOption[]
  ): Promise<Uint8Array> {
    return rejectOnThrow(() =>
      this.send({ shard: this.#checkShard(shard), type, data }, undefined, options),
    );
  }

  /**
   * Sends a message to a shard without waiting for a reply. Errors that are known immediately are
   * thrown; `failures$` reports later ones.
   *
   * @throws ShardingError
   */
  notifyShard(
    shard: number,
    type: string,
    data?: Bytes,
    ...options: readonly EnvelopeOption[]
  ): void {
    markSendErrors(() =>
      this.tell({ shard: this.#checkShard(shard), type, data }, undefined, options),
    );
  }

  /**
   * Sends a request to a key's shard. Resolves to the reply's bytes, or rejects with a
   * `ShardingError`.
   */
  requestKey(
    key: string,
    type: string,
    data?: Bytes,
    ...options: readonly ClientOption[]
  ): Promise<Uint8Array> {
    return rejectOnThrow(() =>
      this.send({ shard: this.#targetShard(key), type, data }, key, options),
    );
  }

  /**
   * Like `notifyShard`, but sends the message to the shard that the key hashes to.
   * @throws ShardingError
   */
  notifyKey(key: string, type: string, data?: Bytes, ...options: readonly EnvelopeOption[]): void {
    markSendErrors(() => this.tell({ shard: this.#targetShard(key), type, data }, key, options));
  }

  /**
   * A client for a single key. `options` apply to all its messages.
   *
   * @throws KeyRequiredError, UnhashableTextError, InvalidShardingOptionError
   */
  key(key: string, ...options: readonly ClientOption[]): ScopedClient {
    return markSendErrors(() => {
      checkClientOptions(options);
      return new ScopedClient(this, {
        shard: this.#targetShard(key),
        key,
        options: options.map((each) => copyOfOptions(each)),
      });
    });
  }

  /**
   * A client for a single shard. `options` apply to all its messages.
   *
   * @throws InvalidShardError, InvalidShardingOptionError
   */
  shard(shard: number, ...options: readonly ClientOption[]): ScopedClient {
    return markSendErrors(() => {
      checkClientOptions(options);
      return new ScopedClient(this, {
        shard: this.#checkShard(shard),
        options: options.map((each) => copyOfOptions(each)),
      });
    });
  }

  /**
   * The low-level call through which a `ScopedClient` sends a request. It does not check the shard
   * against `numShards`, so use `requestKey` or `requestShard` in your own code.
   */
  send(
    message: EnvelopeInit,
    key: string | undefined,
    options: readonly ClientOption[],
  ): Promise<Uint8Array> {
    const all = this.#withDefaults(options);
    const envelope = this.#envelope(message, key, all);
    return trackCall(this.#transport.request(envelope, requestOptions(all)));
  }

  /**
   * The low-level call through which a `ScopedClient` sends a one-way message. It does not check
   * the shard against `numShards`, so use `notifyKey` or `notifyShard` in your own code.
   */
  tell(message: EnvelopeInit, key: string | undefined, options: readonly ClientOption[]): void {
    this.#transport.notify(this.#envelope(message, key, this.#withDefaults(options)));
  }

  #withDefaults(options: readonly ClientOption[]): readonly ClientOption[] {
    checkClientOptions(options);
    return this.#options.length === 0 ? options : [...this.#options, ...options];
  }

  #envelope(
    message: EnvelopeInit,
    key: string | undefined,
    options: readonly ClientOption[],
  ): Envelope {
    let init = message;
    for (const option of options) if (typeof option === 'function') init = option(init);
    const { type, data, headers: given, ttlMs, createdAtMs } = init;
    const headers = key === undefined ? given : headersWithKey(given, key);
    // An option may change everything except the target.
    const { shard } = message;
    return new Envelope({ shard, type, data, headers, ttlMs, createdAtMs }, this.#clock);
  }

  #targetShard(key: string): number {
    checkKeyLength(key);
    return this.shardOf(key);
  }

  #checkShard(shard: number): number {
    if (Number.isInteger(shard) && shard >= 0 && shard < this.numShards) return shard;
    throw new InvalidShardError(shard, this.numShards);
  }
}

/** Turns an error thrown by `attempt` into a rejection. */
function rejectOnThrow<T>(attempt: () => Promise<T>): Promise<T> {
  try {
    return markSendErrors(attempt);
  } catch (error) {
    return Promise.reject(error);
  }
}

/** @throws InvalidShardingOptionError */
function checkClientOptions(options: readonly ClientOption[]): void {
  for (const option of options) {
    if (typeof option === 'function') continue;
    if (typeof option !== 'object' || option === null) {
      const rule = 'a request option must be an object or a function';
      throw new InvalidShardingOptionError(rule, option);
    }
    checkOptionNames(
      option,
      isServiceCall(option) ? [...REQUEST_OPTIONS, 'meta'] : REQUEST_OPTIONS,
    );
  }
}

/** An undefined option keeps the earlier value. */
function requestOptions(options: readonly ClientOption[]): RequestOptions {
  let all: RequestOptions = {};
  for (const option of options) {
    if (typeof option === 'function') continue;
    const { timeoutMs = all.timeoutMs, signal = all.signal, within = all.within } = option;
    all = { timeoutMs, signal, within };
  }
  return all;
}
