import type { Association } from '../../../actors/association/association.ts';
import { AskTable } from '../../../actors/association/pending-asks.ts';
import type { Endpoint } from '../../../actors/endpoints/endpoints.ts';
import { type Delivered, OverloadedError } from '../../../errors/actors.ts';
import {
  EnvelopeExpiredError,
  NoShardSubscriberError,
  PayloadTooLargeError,
  type ShardingError,
  ShardOverloadedError,
  ShardOwnerLostError,
  TransportDownError,
} from '../../../errors/sharding.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { writeFailure } from '../../envelope/failure.ts';
import {
  type CarriedAnswer,
  failed,
  isExpired,
  type OnAnswer,
  type RequestFrame,
  remainingAfter,
} from '../../transport/carrier.ts';
import { KIND, sendData, sendOrDrop, writeRequest } from './frames.ts';

/** An exchange number that no request has. The requester counts a reply with it as late. */
const NO_EXCHANGE = -1;

/** Sends the requests of a transport to the endpoints of their shards. */
export class OutgoingRequests {
  /** The number of this transport's endpoint, to which answers are sent. */
  from = 0;
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #answered: OnAnswer;
  readonly #routes = new Routes();
  /** The route of each request. Only the node on this route may answer. */
  readonly #sent = new AskTable<Route>();
  readonly #extrasReaders = new WeakSet<Endpoint>();
  /** Buffers requests to shards with no known owner. Null after the first announcements. */
  #early: EarlyRequests | null;

  constructor(clock: Clock, maxBytes: number, answered: OnAnswer) {
    this.#clock = clock;
    this.#maxBytes = maxBytes;
    this.#answered = answered;
    this.#early = new EarlyRequests(clock);
  }

  /**
   * Records the shards of an endpoint, and sends the buffered requests for them ahead of later
   * ones. `readsExtras` says whether the endpoint can read `FrameExtras`.
   */
  setShards(endpoint: Endpoint, shards: ReadonlySet<number>, readsExtras = false): void {
    if (readsExtras) this.#extrasReaders.add(endpoint);
    this.#routes.set(endpoint, shards);
    const early = this.#early?.take(({ shard }) => this.#routes.to(shard) !== undefined);
    for (const frame of early ?? []) this.#sendEarly(frame);
  }

  send(frame: RequestFrame): ShardingError | null {
    const { exchange, shard, data } = frame;
    const route = this.#routes.to(shard);
    if (route === undefined) return this.#holdEarly(frame);
    const withExtras = frame.extras !== undefined && this.#extrasReaders.has(route.endpoint);
    try {
      const write = (ahead: number, last: Uint8Array) =>
        writeRequest(frame, this.from, ahead, last, withExtras);
      // A lost request times out, but a lost notify must be reported as a dead letter.
      sendData(route.endpoint, data, this.#maxBytes, write, exchange === 0);
    } catch (error) {
      if (error instanceof OverloadedError) return new ShardOverloadedError(shard, 'carrier');
      return new PayloadTooLargeError('request', data.length, this.#maxBytes);
    }
    if (exchange !== 0) this.#sent.set(exchange, route);
    return null;
  }

  /** Called after the first announcements. Buffered requests that still have no owner fail. */
  endpointsKnown(): void {
    for (const frame of this.#endEarly()) this.#sendEarly(frame);
  }

  cancel(exchange: number): void {
    const endpoint = this.#sent.take(exchange)?.endpoint;
    if (endpoint) sendOrDrop(endpoint, [KIND.cancel, this.from, exchange]);
    else this.#early?.take((frame) => frame.exchange === exchange);
  }

  answered(exchange: number, answer: CarriedAnswer, association: Association): void {
    if (exchange === 0) return this.#answered(0, answer);
    const isExpected = this.#sent.get(exchange)?.endpoint.association === association;
    if (isExpected) this.#sent.take(exchange);
    this.#answered(isExpected ? exchange : NO_EXCHANGE, answer);
  }

  isWaiting(association: Association): boolean {
    return this.#sent.entries().some(([, { endpoint }]) => endpoint.association === association);
  }

  /** The association with a node has ended, with all its endpoints. */
  lost(association: Association): void {
    for (const [exchange, { shard, endpoint }] of this.#sent.entries()) {
      if (endpoint.association !== association) continue;
      const failure = writeFailure(new ShardOwnerLostError(shard, association.nodeId));
      this.answered(exchange, { failure }, association);
    }
  }

  /** The node has stopped: all requests fail. */
  over(): void {
    const failure = writeFailure(clusterDown('maybe'));
    for (const [exchange, { endpoint }] of this.#sent.entries()) {
      this.answered(exchange, { failure }, endpoint.association);
    }
    for (const frame of this.#endEarly()) this.#fail(frame, clusterDown('no'));
  }

  #holdEarly(frame: RequestFrame): ShardingError | null {
    const { exchange, shard } = frame;
    if (this.#early === null) {
      const refusal = new NoShardSubscriberError(shard);
      if (exchange !== 0) return refusal;
      // Report it asynchronously. Other carriers learn of a missing owner only later, so a notify
      // never throws this error.
      this.#clock.endOfTurn(() => this.#fail(frame, refusal));
      return null;
    }
    return this.#early.add(frame) ? null : new ShardOverloadedError(shard, 'carrier');
  }

  #endEarly(): readonly RequestFrame[] {
    const early = this.#early;
    this.#early = null;
    return early?.take(() => true) ?? [];
  }

  #sendEarly(frame: RequestFrame): void {
    const refusal = isExpired(frame.ttlMs)
      ? new EnvelopeExpiredError(frame.shard)
      : this.send(frame);
    if (refusal) this.#fail(frame, refusal);
  }

  #fail(frame: RequestFrame, error: ShardingError): void {
    this.#answered(frame.exchange, failed(frame, error));
  }
}

/** The error for a stopped cluster. `delivered` is `maybe` if the request was in flight. */
export function clusterDown(delivered: Delivered): TransportDownError {
  return new TransportDownError('the cluster', delivered);
}

const MAX_REQUESTS = 1_000;
/** Total data, enough for 16 of the largest requests. */
const MAX_BYTES = 67_108_864;

interface Waiting {
  readonly frame: RequestFrame;
  readonly since: number;
}

/** Requests to shards without a known owner, held until the first nodes announce their shards. */
export class EarlyRequests {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiting>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns false when the limits are reached. */
  add(frame: RequestFrame): boolean {
    const bytes = this.#bytes + frame.data.length;
    if (this.#waiting.size >= MAX_REQUESTS || bytes > MAX_BYTES) return false;
    this.#bytes = bytes;
    const data = new Uint8Array(frame.data);
    this.#waiting.add({ frame: { ...frame, data }, since: this.#clock.now() });
    return true;
  }

  /** Removes and returns requests in their order, with their remaining times. */
  take(which: (frame: RequestFrame) => boolean): readonly RequestFrame[] {
    const now = this.#clock.now();
    const setShards = [...this.#waiting].filter(({ frame }) => which(frame));
    return setShards.map((waiting) => {
      const { frame, since } = waiting;
      this.#waiting.delete(waiting);
      this.#bytes -= frame.data.length;
      const ttlMs = remainingAfter(frame.ttlMs, now - since);
      return { ...frame, ttlMs, timeoutMs: remainingAfter(frame.timeoutMs, now - since) };
    });
  }
}

/** Bounds the routes to one node, since a few announced bytes can name very many shards. */
const MAX_ROUTES_TO_NODE = 4 * SHARDING.maxShards;

/** The endpoint to which requests for a shard go. */
interface Route {
  readonly shard: number;
  readonly endpoint: Endpoint;
}

/** The endpoints of each shard. */
class Routes {
  readonly #byShard = new Map<number, readonly Route[]>();
  readonly #shards = new Map<Association, Map<number, ReadonlySet<number>>>();

  /**
   * The route for a shard. While views differ, several endpoints may claim a shard. Nodes that know
   * the same claims choose the same endpoint, so the requests for a key still reach one handler.
   */
  to(shard: number): Route | undefined {
    return this.#byShard.get(shard)?.[0];
  }

  /** Replaces the shards of an endpoint. An announcement above the node's limit counts as empty. */
  set(endpoint: Endpoint, announced: ReadonlySet<number>): void {
    const { association, number } = endpoint;
    const endpoints = this.#shards.get(association) ?? new Map<number, ReadonlySet<number>>();
    const before = endpoints.get(number) ?? new Set();
    let routes = announced.size - before.size;
    for (const { size } of endpoints.values()) routes += size;
    const shards = routes > MAX_ROUTES_TO_NODE ? new Set<number>() : announced;
    for (const shard of before) if (!shards.has(shard)) this.#remove(shard, endpoint);
    for (const shard of shards) if (!before.has(shard)) this.#add(shard, endpoint);
    if (shards.size > 0) this.#shards.set(association, endpoints.set(number, shards));
    else if (endpoints.delete(number) && endpoints.size === 0) this.#shards.delete(association);
  }

  #add(shard: number, endpoint: Endpoint): void {
    const routes = [...(this.#byShard.get(shard) ?? []), { shard, endpoint }];
    this.#byShard.set(shard, routes.sort(byNodeAndNumber));
  }

  #remove(shard: number, endpoint: Endpoint): void {
    const gone = { shard, endpoint };
    const routes = this.#byShard.get(shard) ?? [];
    const others = routes.filter((route) => byNodeAndNumber(route, gone) !== 0);
    if (others.length > 0) this.#byShard.set(shard, others);
    else this.#byShard.delete(shard);
  }
}

/** Orders routes in the same way on every node. */
function byNodeAndNumber({ endpoint: a }: Route, { endpoint: b }: Route): number {
  const [nodeA, nodeB] = [a.association.nodeId, b.association.nodeId];
  if (nodeA !== nodeB) return nodeA < nodeB ? -1 : 1;
  return a.number - b.number;
}
