import type { Association } from '../../../actors/association/association.ts';
import { AskTable } from '../../../actors/association/pending-asks.ts';
import { InvalidShardingOptionError, NoShardSubscriberError } from '../../../errors/sharding.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import {
  type CarriedAnswer,
  failed,
  type RequestFrame,
  type ShardSubscriber,
} from '../../transport/carrier.ts';
import { KIND, sendData, sendOrDrop, writeFailed } from './frames.ts';

/** Passes requests from remote nodes to the subscribers of a transport. */
export class IncomingRequests {
  readonly #maxBytes: number;
  /** The subscribers of each shard, oldest first. */
  readonly #subscribers = new Map<number, readonly ShardSubscriber[]>();
  /** Functions to cancel the running requests, by remote node. */
  readonly #cancels = new Map<Association, Cancels>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The shards, in ascending order. */
  get shards(): readonly number[] {
    return [...this.#subscribers.keys()].sort((a, b) => a - b);
  }

  /** @throws InvalidShardingOptionError */
  add(shard: number, subscriber: ShardSubscriber): void {
    const subscribers = this.#subscribers.get(shard) ?? [];
    if (subscribers.length === 0 && this.#subscribers.size >= SHARDING.maxShards) {
      // Remote nodes refuse an announcement with more shards.
      const text = `a mesh transport takes requests for at most ${SHARDING.maxShards} shards`;
      throw new InvalidShardingOptionError(text);
    }
    this.#subscribers.set(shard, [...subscribers, subscriber]);
  }

  delete(shard: number, subscriber: ShardSubscriber): void {
    const others = this.#subscribers.get(shard)?.filter((other) => other !== subscriber) ?? [];
    if (others.length > 0) this.#subscribers.set(shard, others);
    else this.#subscribers.delete(shard);
  }

  /** `number` is the remote endpoint waiting for the answer. */
  take(frame: RequestFrame, number: number, association: Association): void {
    const { exchange, shard } = frame;
    // The oldest subscriber gets all requests.
    const subscriber = this.#subscribers.get(shard)?.[0];
    if (subscriber === undefined) {
      const answer = failed(frame, new NoShardSubscriberError(shard));
      return this.#reply(exchange, answer, number, association);
    }
    const cancel = subscriber.deliver(frame, (answer) => {
      this.#cancels.get(association)?.take(number, exchange);
      this.#reply(exchange, answer, number, association);
    });
    if (cancel === null || exchange === 0) return;
    const cancels = this.#cancels.get(association) ?? new Cancels();
    this.#cancels.set(association, cancels);
    cancels.set(number, exchange, cancel);
  }

  cancel(exchange: number, number: number, association: Association): void {
    this.#cancels.get(association)?.take(number, exchange)?.();
  }

  /** The remote endpoint has closed, so its requests are cancelled. */
  withdrawn(number: number, association: Association): void {
    for (const cancel of this.#cancels.get(association)?.takeAll(number) ?? []) cancel();
  }

  lost(association: Association): void {
    const cancels = this.#cancels.get(association);
    this.#cancels.delete(association);
    for (const cancel of cancels?.clear() ?? []) cancel();
  }

  /** The node has stopped: all requests and subscriptions end. */
  over(): void {
    for (const association of [...this.#cancels.keys()]) this.lost(association);
    const subscribers = [...this.#subscribers.values()].flat();
    this.#subscribers.clear();
    for (const subscriber of subscribers) subscriber.onEnd();
  }

  #reply(exchange: number, answer: CarriedAnswer, number: number, association: Association): void {
    if (association.isClosed) return;
    if ('failure' in answer)
      return sendOrDrop({ association, number }, writeFailed(exchange, answer));
    const write = (ahead: number, last: Uint8Array) => [KIND.answer, exchange, last, ahead];
    try {
      sendData({ association, number }, answer.data, this.#maxBytes, write, false);
    } catch {
      // The send queue is full. The reply is dropped, and the request times out.
    }
  }
}

type Cancel = () => void;

/** How many endpoints keep their table while idle, since another request usually follows soon. */
const MAX_IDLE = 16;

/** The cancel functions of a remote node's running requests, by endpoint and exchange number. */
export class Cancels {
  readonly #endpoints = new Map<number, AskTable<Cancel>>();

  /** Number of endpoints. */
  get size(): number {
    return this.#endpoints.size;
  }

  set(number: number, exchange: number, cancel: Cancel): void {
    const endpoint = this.#endpoints.get(number) ?? this.#addEndpoint(number);
    endpoint.set(exchange, cancel);
  }

  take(number: number, exchange: number): Cancel | undefined {
    return this.#endpoints.get(number)?.take(exchange);
  }

  takeAll(number: number): readonly Cancel[] {
    const endpoint = this.#endpoints.get(number);
    this.#endpoints.delete(number);
    return endpoint?.entries().map(([, cancel]) => cancel) ?? [];
  }

  /** Removes and returns the functions of all endpoints. */
  clear(): readonly Cancel[] {
    return [...this.#endpoints.keys()].flatMap((number) => this.takeAll(number));
  }

  #addEndpoint(number: number): AskTable<Cancel> {
    if (this.#endpoints.size >= MAX_IDLE) {
      for (const [other, { size }] of this.#endpoints)
        if (size === 0) this.#endpoints.delete(other);
    }
    const endpoint = new AskTable<Cancel>();
    this.#endpoints.set(number, endpoint);
    return endpoint;
  }
}
