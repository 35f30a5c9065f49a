/**
 * Sends the requests for one kind of rooms. The same object stays in use when the node is stopped
 * and started again.
 */
import * as v from 'valibot';
import type { ActorNode } from '../actors/actor-node.ts';
import type { ActorInternals } from '../actors/actor-owners.ts';
import type { Actors } from '../actors/actors.ts';
import type { AskOptions } from '../actors/association/association.ts';
import { copyOfMessage } from '../codec/copy.ts';
import { DURABLE } from '../limits/durable.ts';
import { ROOMS } from '../limits/rooms.ts';
import { SHARDING } from '../limits/sharding.ts';
import type { Clock } from '../ports.ts';
import type { MeshTransport } from '../sharding/carriers/mesh.ts';
import { Client } from '../sharding/client/client.ts';
import { onAbort } from '../support/on-abort.ts';
import { checkAskOptions } from './call-arguments.ts';
import {
  FAILURE,
  type Failure,
  failure,
  RESULTS,
  type RequestType,
  type Result,
} from './protocol.ts';
import { RoomCodec } from './room-codec.ts';
import { failureOf, roomError } from './room-errors.ts';

/** A key, or the number of a shard. */
type Target = string | number;

/**
 * Maps an internal request type to the public method that error messages name, where the two
 * differ.
 */
const METHODS: Readonly<Record<string, string>> = {
  find: 'snapshots$',
  replace: 'create',
  open: 'create',
  askIf: 'ask',
  read: 'snapshot',
};

export class RoomClient {
  readonly name: string;
  readonly actors: Actors;
  readonly clock: Clock;
  /** Null until the first start of the node. */
  codec: RoomCodec | null = null;
  readonly #client: Client;
  /** The node while it is starting and cannot send requests yet; otherwise null. */
  #starting: ActorNode | null = null;
  /** The requests that wait for that start to finish, in the order of their calls. */
  readonly #waiting = new Set<() => void>();

  constructor({ actors, clock }: ActorInternals, name: string, transport: MeshTransport) {
    this.name = name;
    this.actors = actors;
    this.clock = clock;
    const scheme = { numShards: ROOMS.shards, seed: name };
    this.#client = new Client({ transport, ...scheme, clock, timeoutMs: DURABLE.askMs });
  }

  /** Holds requests until `ready` has resolved. */
  async begin(node: ActorNode, ready: Promise<void>): Promise<void> {
    this.codec = new RoomCodec(node);
    this.#starting = node;
    await ready;
    if (this.#starting !== node) return;
    this.#starting = null;
    for (const send of [...this.#waiting]) send();
  }

  /** Rejects with an `EntityError`, unless an argument is invalid. `encoded` replaces `value`. */
  async request<TType extends RequestType>(
    to: Target,
    type: TType,
    value: unknown,
    options?: AskOptions,
    encoded?: Uint8Array,
  ): Promise<Result<TType>> {
    if (options !== undefined) checkAskOptions(options);
    const { codec } = this;
    if (!codec || this.#starting || !this.actors.openLife)
      return this.#hold(to, type, value, { ...options }, encoded);
    const data = encoded ?? codec.writeRequest(value);
    let reply: Uint8Array;
    try {
      reply = await this.#send(to, type, data, options);
    } catch (error) {
      throw this.#error(to, type, failureOf(error, this.name));
    }
    const outcome = codec.decode(reply);
    if (Array.isArray(outcome)) {
      // A machine may reply with any value.
      if (type === 'ask') return outcome[0];
      const result = v.safeParse(RESULTS[type], outcome[0]);
      if (result.success) return result.output;
    } else if (v.is(FAILURE, outcome)) throw this.#error(to, type, outcome);
    throw this.#error(to, type, failure('unreadable', undefined, 'maybe'));
  }

  #send(to: Target, type: string, data: Uint8Array, options?: AskOptions): Promise<Uint8Array> {
    const rest = options ? [options] : [];
    return typeof to === 'string'
      ? this.#client.requestKey(to, type, data, ...rest)
      : this.#client.requestShard(to, type, data, ...rest);
  }

  /** Repeats a request once the node is ready. Fails it if the node is not starting. */
  #hold<TType extends RequestType>(
    to: Target,
    type: TType,
    value: unknown,
    options: AskOptions,
    encoded?: Uint8Array,
  ): Promise<Result<TType>> {
    // The caller may modify the value while the request waits.
    const data = encoded ?? (this.#starting ? this.codec?.writeRequest(value) : undefined);
    const copy = data ? undefined : copyOfMessage(value);
    const { timeoutMs = DURABLE.askMs, signal } = options;
    const { clock } = this;
    const deadline = clock.now() + timeoutMs;
    return new Promise((resolve, reject) => {
      let removeAbortListener = () => {};
      const end = () => {
        this.#waiting.delete(send);
        clock.clearTimeout(timer);
        removeAbortListener();
      };
      const fail = (...why: Parameters<typeof failure>) => {
        end();
        reject(this.#error(to, type, failure(...why)));
      };
      const send = () => {
        end();
        const rest = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
        resolve(this.request(to, type, copy, rest, data));
      };
      const timer = clock.setTimeout(
        () => fail('timeout', 'this node is still starting'),
        timeoutMs,
      );
      void this.actors.whenStarted().then(() => this.actors.openLife ?? fail('stopped'));
      if (this.#waiting.add(send).size > SHARDING.maxPendingRequests) {
        fail('overloaded', `${SHARDING.maxPendingRequests} calls wait for the start of this node`);
      } else if (signal)
        removeAbortListener = onAbort(signal, () => fail('cancelled', signal.reason));
    });
  }

  #error(to: Target, type: string, failed: Failure): Error {
    const room = typeof to === 'string' ? `${this.name}/${to}` : this.name;
    return roomError(room, METHODS[type] ?? type, failed);
  }
}
