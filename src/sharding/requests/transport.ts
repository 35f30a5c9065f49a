/** The interfaces of clients, nodes and carriers. All transports share their rules and errors. */
import type { ShardingError } from '../../errors/sharding.ts';
import type { Bytes } from '../envelope/bytes.ts';
import type { Envelope } from '../envelope/envelope.ts';

export interface RequestOptions {
  /**
   * Timeout in milliseconds, greater than 0. Default: the remaining time of the handler passed as
   * `within`, else the envelope's remaining TTL, else 5,000.
   */
  readonly timeoutMs?: number | undefined;
  /** Aborting it fails the request with `RequestCancelledError`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The context of the handler that makes this request. The request is cancelled with that handler,
   * and inherits its deadline.
   */
  readonly within?: HandlerContext | undefined;
}

/** A one-way message that failed after `notify` had returned. */
export interface NotifyFailure {
  readonly shard: number;
  /** The message type. Empty if a server dropped the notify without reporting its type. */
  readonly type: string;
  readonly error: ShardingError;
}

export interface CloseOptions {
  /** Grace period for unfinished handlers and requests, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
}

export interface ClientTransport {
  /**
   * Sends a request to one owner of the envelope's shard. Always settles. Rejects with a
   * `ShardingError`, whose class is the same as on the node where the error occurred.
   */
  request(envelope: Envelope, options?: RequestOptions): Promise<Uint8Array>;
  /**
   * Sends an envelope without waiting for a reply. Errors that are known immediately are thrown.
   * `onNotifyFailure` reports later ones, if the connection allows.
   *
   * @throws ShardingError
   */
  notify(envelope: Envelope): void;
  /**
   * Calls `listener` for each one-way message that fails after `notify` has returned, until the
   * returned function is called.
   */
  onNotifyFailure(listener: (failure: NotifyFailure) => void): () => void;
  /** Closes the transport after a grace period for current work. See `Transport.close`. */
  close(options?: CloseOptions): Promise<void>;
}

/** The handler's view of a request: whether the requester still waits, and for how long. */
export interface HandlerContext {
  /** Aborted when the caller stops waiting, or the handler times out. */
  readonly signal: AbortSignal;
  /** True if the caller expects no reply. */
  readonly isNotify: boolean;
  /** The remaining time of the handler, in milliseconds. */
  remainingMs(): number;
}

/** `void` allows functions that are declared without a return value. */
type Nothing = undefined | ReturnType<() => void>;

/**
 * Returns the reply to a request; returning nothing sends an empty reply. Throwing fails the
 * request.
 */
export type ServerHandler = (
  envelope: Envelope,
  context: HandlerContext,
) => Bytes | Nothing | PromiseLike<Bytes | Nothing>;

export interface Subscription {
  readonly shard: number;
  /** Ends the delivery of requests at once. Running handlers continue. Later calls do nothing. */
  unsubscribe(): Promise<void>;
}

export interface SubscribeOptions {
  /** Ends the subscription when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the transport closes or loses the subscription, with the cause if known. */
  readonly onEnd?: ((cause?: Error) => void) | undefined;
}

/** A `Node`, as its transport sees it. */
export interface ShardServer {
  readonly status: string;
  readonly shards: readonly number[];
}

export interface ServerTransport {
  /**
   * Subscribes `handler` to a shard. Resolves once the handler can receive requests. Each request
   * goes to only one subscriber.
   *
   * @throws TransportClosedError, InvalidShardError
   */
  subscribeShard(
    shard: number,
    handler: ServerHandler,
    options?: SubscribeOptions,
  ): Promise<Subscription>;
  /**
   * Makes `cluster.ready()` and the metrics take this `Node` into account, until the returned
   * function is called. Only the transports of a cluster have this method.
   */
  addServer?(server: ShardServer): () => void;
  /** Closes the transport after a grace period for current work. See `Transport.close`. */
  close(options?: CloseOptions): Promise<void>;
}

export interface Transport extends ClientTransport, ServerTransport {
  /**
   * Refuses new requests, and gives current work time to finish. Then the signals of handlers
   * abort, and pending requests fail with `TransportClosedError`. Repeated calls of `close` return
   * the same promise.
   */
  close(options?: CloseOptions): Promise<void>;
}

/** The current load of a transport. */
export interface TransportLoad {
  /** Requests that are awaiting a reply. */
  readonly pending: number;
  /**
   * Running handlers, including those whose caller has given up or that wait for an earlier request
   * of the same key (`serial: true`).
   */
  readonly working: number;
  /** Requests waiting for a free handler. */
  readonly waiting: number;
  /** Total number of replies that arrived after their request had ended. */
  readonly lateAnswers: number;
}

export interface PartWatcher {
  /** Called at the end of the tick when the nodes of this or another service have changed. */
  changed(): void;
  /** Called when this node loses its membership without calling `leave`. */
  ended(): void;
  /**
   * Releases all shards for good, because the cluster node stops.
   *
   * @internal
   */
  release?(): void;
}

export interface Stranger {
  readonly nodeId: string;
  readonly service: string;
}

/** The membership of this node in a service. */
export interface Part {
  /** The id of this node. */
  readonly nodeId: string;
  /** The ids of all nodes in the service that this node or its peers reach, in no order. */
  nodeIds(): readonly string[];
  /** Returns a node that is in a different service on the same transport, if there is one. */
  stranger(): Stranger | undefined;
  leave(): void;
  /**
   * Resolves once the released shards have reached their next owners.
   *
   * @internal
   */
  whenMoved?(): Promise<void>;
  /**
   * The shards to serve, given those that this node owns by the hash, and those that it serves now.
   *
   * @internal
   */
  toServe?(owned: readonly number[], served: readonly number[]): readonly number[];
}

/** A transport that knows the connected nodes. */
export interface LiveTransport extends ServerTransport {
  /** The id of this node. @throws TransportDownError */
  readonly nodeId: string;
  /**
   * Joins a service, which here means a set of nodes that keep track of each other. Resolves once
   * this node knows the members. When the other members learn of this node, they also learn of all
   * shards to which it has subscribed in the same tick.
   *
   * @throws TransportDownError, TransportClosedError
   */
  takePart(service: string, watcher: PartWatcher): Promise<Part>;
}

/** The outcome of a request, for logs and metrics. Never holds data or headers. */
export interface RequestOutcome {
  /** `asked`: sent by this transport. `handled`: received by this transport, even if refused. */
  readonly side: 'asked' | 'handled';
  readonly shard: number;
  readonly type: string;
  readonly isNotify: boolean;
  /** Milliseconds until the reply. 0 for a notify on the sender's side. */
  readonly tookMs: number;
  /** The error with which the request failed. Undefined on success. */
  readonly error?: ShardingError | undefined;
}
