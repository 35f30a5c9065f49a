/** Defaults and limits of keyed requests. */
export const SHARDING = {
  /** The maximum number of headers in one envelope. */
  maxHeaders: 64,
  /** The maximum size of the names and values of all headers of an envelope, as UTF-8. */
  maxHeaderBytes: 8_192,
  /** The maximum size of a message's type, in bytes of UTF-8. */
  maxTypeBytes: 255,
  /** The maximum payload size of a request or reply. Every transport supports this size. */
  maxPayloadBytes: 4_194_304,
  /**
   * The maximum number of shards in an ownership table. Each node in the table costs 8 bytes per
   * shard.
   */
  maxShards: 65_536,
  /**
   * The maximum number of handlers that a transport runs at once. A handler counts until it
   * actually finishes.
   */
  maxConcurrentHandlers: 100,
  /**
   * The maximum number of concurrent handlers per shard. It is unlimited by default, since few
   * shards have requests at the same time.
   */
  maxConcurrentPerShard: Number.POSITIVE_INFINITY,
  /**
   * The maximum number of requests queued for a handler or a concurrency slot. Further requests are
   * refused immediately.
   */
  maxWaitingRequests: 10_000,
  /**
   * While this many messages wait for a handler, `notify` throws on the nodes that send them. A
   * memory or a NATS transport cannot pause its senders, and refuses further messages instead.
   */
  backedUpNotifies: 50_000,
  /**
   * The maximum number of waiting messages of `notify` in a mesh transport. Their sender learns of
   * a refusal only later, so this is more than its full send queue holds.
   */
  maxWaitingNotifies: 1_000_000,
  /**
   * The maximum total payload of queued requests. Without this limit, 10,000 requests of the
   * maximum size would take 40 GB.
   */
  maxWaitingBytes: 67_108_864,
  /** The maximum number of unanswered requests of a transport. */
  maxPendingRequests: 10_000,
  /**
   * The maximum number of messages queued in a memory transport within one tick: twice
   * `maxPendingRequests`.
   */
  maxQueuedFrames: 20_000,
  /** The time a handler may take before its caller gets a `HandlerTimeoutError`. */
  handlerTimeoutMs: 30_000,
  /**
   * How long a sender waits beyond a request's TTL to learn whether a handler has started. A longer
   * wait would delay the error when a node is unresponsive.
   */
  expiryNewsMs: 500,
  /** Timeout of a request without `timeoutMs`. */
  requestTimeoutMs: 5_000,
  /**
   * Grace period for running handlers when their transport or node closes. Then they are aborted.
   */
  closeTimeoutMs: 5_000,
  /** Size of the LRU cache of per-key handlers. */
  maxCachedKeys: 1_024,
  /**
   * The maximum number of keys whose shard a client caches. Hashing a key takes about 5
   * microseconds.
   */
  maxKnownKeys: 10_000,
  /** Longer keys are hashed each time instead of cached, which bounds the cache's memory. */
  maxKnownKeyLength: 256,
  /** Idle timeout of a per-key actor. The next message starts a new actor. */
  actorIdleMs: 120_000,
  /** Grace period for a per-key handler or actor to finish its work when it is stopped. */
  actorEndMs: 30_000,
} as const;
