/**
 * The limits and defaults of servers. Each name ends in its unit, and each value has its reason
 * beside it.
 */

/** The defaults of the options of `Cluster.start()`. */
export const CLUSTER_DEFAULTS = {
  HOST: '0.0.0.0',
  PORT: 4369,
  HEARTBEAT_INTERVAL_MS: 5_000,
  HEARTBEAT_MISS_THRESHOLD: 3,
  RECONNECT_BASE_DELAY_MS: 1_000,
  RECONNECT_MAX_DELAY_MS: 30_000,
  PROTOCOL_VERSION: 1,
  CLUSTER_NAME: 'default',
  JOIN_TIMEOUT_MS: 3_000,
  LEAVE_TIMEOUT_MS: 2_000,
  LEASE_MS: 4_000,
} as const;

/** The limits of a node. The option `limits` changes each of them. */
export const LIMITS = {
  /** Timeout from the first byte to a confirmed session: ten intercontinental round trips. */
  handshakeTimeoutMs: 3_000,
  /** Timeout for the complete first message on an accepted link. Bounds slow senders. */
  helloTimeoutMs: 1_000,
  /** TCP connect timeout. Without it, Linux would wait about two minutes. */
  connectTimeoutMs: 5_000,
  /** Concurrent handshakes from all addresses. Bounds the memory for unauthenticated peers. */
  maxPendingHandshakes: 128,
  /** Concurrent handshakes from one address or IPv6 /64. Nodes on loopback share an address. */
  maxPendingPerAddress: 64,
  /**
   * Sustained rate of accepted links; links above it are reset at once. A failed handshake from an
   * address without members counts twice, so that a flood uses less CPU.
   */
  acceptsPerSecond: 200,
  /** Burst size for `acceptsPerSecond`. A quarter is reserved for the addresses of members. */
  acceptBurst: 400,
  /**
   * Handshakes of one address that are in progress or have failed recently. At this count the
   * address is throttled. High enough for a few misconfigured nodes behind one address.
   */
  maxFailuresPerAddress: 16,
  /** Decay rate of an address's failure count: a flood gets 4 handshakes a second, not 200. */
  failuresForgivenPerSecond: 4,
  /**
   * Age at which a pending handshake can be evicted when slots run out. A slow round trip takes 300
   * ms.
   */
  yieldAfterMs: 500,
  /**
   * Time for a peer to close a link after this node has closed its side; then the node resets it.
   * For a replaced link the timeout restarts while bytes are moving. If that link was healthy when
   * it was replaced, it may be idle for up to the heartbeat timeout.
   */
  closeTimeoutMs: 1_000,
  /**
   * Concurrent dials awaiting a TCP answer, so that a node does not look like a port scanner.
   * Explicit calls, peers known by gossip and retries are counted separately; a retry counts only
   * for `FIXED.connectTurnMs`.
   */
  maxDials: 8,
  /** Control messages queued for a peer that is not reading. Above this the link is reset. */
  maxControlQueueBytes: 262_144,
  /** Data queued for one peer. The node refuses more with `OverloadedError`. */
  maxDataQueueBytes: 16_777_216,
  /**
   * Encoded size of an application message. Use the same value on all nodes, at least
   * `FIXED.minMessageBytes`.
   */
  maxMessageBytes: 1_048_576,
  /** Pending asks to one peer, and separately from one peer. At most `FIXED.maxPendingAsks`. */
  maxPendingAsks: 10_000,
  /** Actors on this node. */
  maxActors: 1_000_000,
  /**
   * Monitors and actor links on this node, counted separately for the node itself and for each peer
   * with links here. Also limits each peer's monitors on actors of this node.
   */
  maxMonitors: 100_000,
  /** Messages queued for a server actor, and pending promises of a function actor. */
  maxMailbox: 10_000,
  /** Names and group memberships of the actors of this node. Give all nodes the same value. */
  maxNames: 10_000,
  /** Names and group memberships replicated from all peers together. Each takes about 550 bytes. */
  maxNamesInAll: 200_000,
  /** Subscriptions of one node to the state of local actors. Each costs a message per change. */
  maxObservers: 10_000,
  /**
   * Nodes in the membership view, including tombstones. A full view must fit in the control queue.
   */
  maxNodes: 2_048,
  /** Guests connected to this node. Each takes some 40 KiB, and a heartbeat per interval. */
  maxGuests: 1_000,
  /**
   * Largest view that is included in every `hello`. A larger view is sent only to new nodes; all
   * nodes compare digests.
   */
  maxHelloEntries: 8,
  /**
   * View entries sent per half heartbeat interval to repair differing digests (at least one full
   * view). In a cluster of eight all nodes can send at once; a hundred nodes take turns.
   */
  maxOfferedEntries: 64,
  /** Entries in one gossip message. */
  maxGossipEntries: 256,
  /** Pending calls of `connect`, `ping` and `roundTrip`. */
  maxPendingCalls: 1_024,
  /** How long a peer that has left is remembered: long enough for stale gossip to die out. */
  leftRetentionMs: 600_000,
  /** How long a lost peer is remembered and redialled (Serf and Pekko also use 24 h). */
  downRetentionMs: 86_400_000,
  /**
   * A node known only by gossip counts as down once no node has reached it for this long. A node
   * that was never reached is then no longer dialled.
   */
  hearsayRetentionMs: 600_000,
  /** How often a node sends its whole view to a random peer, in case changes were lost. */
  fullSyncIntervalMs: 60_000,
  /**
   * Delay before dialling a peer known only by gossip, since the peer will probably dial first. The
   * delay is applied once for every `maxDials` known nodes.
   */
  hearsayDialDelayMs: 500,
  /** Grace period in which sessions authenticated with an old secret are renewed or closed. */
  secretGraceMs: 600_000,
  /** The age at which a session replaces its keys. */
  rekeyIntervalMs: 3_600_000,
  /** Delay before a node dials a new peer's advertised address to verify it. */
  dialBackDelayMs: 1_000,
  /** Minimum interval between two reports of the same type about the same address. */
  reportIntervalMs: 10_000,
} as const;

export type Limits = { readonly [K in keyof typeof LIMITS]: number };

/** Limits of the wire format and of the rules of a cluster. No option changes them. */
export const FIXED = {
  /** Size of a frame before authentication. Each side sends only two such frames. */
  maxPreAuthFrameBytes: 1_024,
  /** Size of one signed record, without its header and authentication tag. */
  maxRecordBytes: 65_536,
  maxHandshakeExtBytes: 256,
  /** A node warns after this long without any peer. Nodes started together connect sooner. */
  aloneAfterMs: 60_000,
  /**
   * How long `stopOnSignals` waits for HTTP requests. With a hand-over of 5 s, that fits into the
   * 10 s after which Docker and Cloud Run kill a process.
   */
  httpDrainMs: 4_000,
  maxSecrets: 4,
  maxSecretLength: 255,
  /** An active attacker could guess a shorter secret. The node warns about one but still starts. */
  weakSecretBytes: 16,
  maxClusterNameBytes: 64,
  maxNodeNameLength: 64,
  maxNodeIdBytes: 330,
  /** The name of an actor or a group, as UTF-8. Every node stores each name. */
  maxActorNameBytes: 255,
  /** Nesting depth and number of values in a record. A million empty maps take 109 ms to decode. */
  maxDecodeDepth: 64,
  maxDecodeNodes: 65_536,
  /**
   * Time budget for building a record's sets and maps, beyond their normal cost. 65,000 numbers
   * chosen for hash collisions take 5 s, and several members could send such records at once.
   */
  maxCollectingMs: 12,
  /** Values in one application message. The enclosing batch needs a few more. */
  maxPayloadValues: 65_000,
  /** Lowest allowed `maxMessageBytes`. Internal messages, such as error replies, must still fit. */
  minMessageBytes: 4_096,
  /** Highest allowed `maxPendingAsks`: an ask id can address only this many slots. */
  maxPendingAsks: 65_536,
  /**
   * Extra asks beyond `maxPendingAsks` for internal requests, such as stopping an unresponsive
   * actor.
   */
  maxServiceAsks: 1_000,
  /** Data written to a socket but not yet flushed. A heartbeat may have to wait behind it. */
  maxDataAheadBytes: 262_144,
  /**
   * Replaced links of one peer that are still being drained. Each holds a socket, so the oldest is
   * closed beyond this count.
   */
  maxReplacedLinks: 8,
  /** High-water mark: a peer counts as busy above this share of `maxDataQueueBytes`. */
  busyShare: 1 / 2,
  /** Low-water mark at which a peer is no longer busy. The gap to `busyShare` prevents flapping. */
  calmShare: 1 / 8,
  recordsPerKey: 2 ** 32,
  /** Largest `setTimeout` delay. Node.js fires a timer with a longer delay after 1 ms. */
  maxTimerMs: 2 ** 31 - 1,
  /**
   * The next dial starts at most this long after a TCP connect, so a hanging handshake blocks no
   * other dial. A handshake that lags more counts as slow, and the node lowers its concurrency.
   */
  dialTurnMs: 500,
  /**
   * How long a redial of a known address holds its dial slot without a TCP answer. This allows 160
   * unreachable nodes to be dialled per second; most live nodes answer sooner.
   */
  connectTurnMs: 50,
  /** Replaces `dialTurnMs` while handshakes are slow. */
  maxDialTurnMs: 1_000,
  /** A timer that fires later than this indicates that the process is starved of CPU. */
  lateTimerMs: 50,
  /** How many times a CPU-starved process extends a handshake timeout. */
  maxLateWaits: 4,
  /** How long handshake durations are remembered, so that only recent ones affect the dial rate. */
  paceMemoryMs: 10_000,
  /**
   * Cap on the multiplier of `hearsayDialDelayMs`, since the peer may not know this node at all.
   */
  maxHearsayDelays: 20,
  /** How many times slow handshakes can postpone an address check by another `dialBackDelayMs`. */
  maxDialBackDelays: 30,
  /** Idle timeout of a guest's link. */
  guestIdleMs: 60_000,
  /** How long a guest waits for links to all nodes. Even slow hosts answer a dial by then. */
  guestLinksMs: 1_000,
  /** How long a guest skips waiting for nodes that it could not reach within `guestLinksMs`. */
  guestSkipMissingMs: 30_000,
  /** How long a parked handshake waits for the competing handshake that has precedence. */
  maxParkMs: 1_000,
  /**
   * Time for an existing session to answer a challenge and so keep its node name. Half the
   * heartbeat timeout applies if that is shorter.
   */
  maxChallengeMs: 1_000,
} as const;

/** Defaults and limits of keyed requests. */
export const SHARDING = {
  /** Headers of one envelope. */
  maxHeaders: 64,
  /** The names and values of all headers of an envelope, as UTF-8. */
  maxHeaderBytes: 8_192,
  /** The type of a message, as UTF-8. */
  maxTypeBytes: 255,
  /** Payload size of a request or reply. Every carrier supports this size. */
  maxPayloadBytes: 4_194_304,
  /** Shards in an ownership table. Each node in the table costs 8 bytes per shard. */
  maxShards: 65_536,
  /** Concurrent handlers of a transport. A handler counts until it actually finishes. */
  maxConcurrentHandlers: 100,
  /** Concurrent handlers per shard. Unlimited, since few shards have requests at the same time. */
  maxConcurrentPerShard: Number.POSITIVE_INFINITY,
  /** Requests queued for a handler or a concurrency slot. The transport refuses more at once. */
  maxWaitingRequests: 10_000,
  /** Total payload of queued requests. Without it, 10,000 of the largest would take 40 GB. */
  maxWaitingBytes: 67_108_864,
  /** Unanswered requests of a transport. */
  maxPendingRequests: 10_000,
  /** Messages queued in a memory transport within one tick: twice `maxPendingRequests`. */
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
  /** Keys whose shard a client caches. Hashing a key takes about 5 microseconds. */
  maxKnownKeys: 10_000,
  /** Longer keys are hashed each time instead of cached, which bounds the cache's memory. */
  maxKnownKeyLength: 256,
  /** Idle timeout of a per-key actor. The next message starts a new actor. */
  actorIdleMs: 120_000,
  /** Grace period for a per-key handler or actor to finish its work when it is stopped. */
  actorEndMs: 30_000,
} as const;

/** Defaults and limits of entities and their stores. */
export const DURABLE = {
  /** Shards per kind. Part of the stored format, since it determines the shard of each key. */
  shards: 256,
  /** An idle entity is passivated (sleeps) after this time. */
  idleMs: 60_000,
  /** Default memory budget for a node's idle entities, as a share of the heap limit. */
  idleCacheShare: 0.25,
  /** Cap on that default budget: about 18,000 small entities. */
  idleCacheBytes: 268_435_456,
  /** Fixed part of a loaded entity's estimated heap use. A multiple of its record size is added. */
  entityHeapBytes: 12_288,
  heapBytesPerRecordByte: 5,
  /**
   * Default ask timeout. Longer than the default lease, so an ask outlasts an unresponsive owner.
   */
  askMs: 10_000,
  /** Shortest allowed lease. A shorter one would not survive a single renewal that times out. */
  minLeaseMs: 2_000,
  /** Longest allowed lease. The entities of a failed host are unavailable for a whole lease. */
  maxLeaseMs: 600_000,
  /**
   * Nodes that share a store but have no link after this time are reported. Seeds are retried
   * sooner.
   */
  missingLinkMs: 5_000,
  /** Default deduplication window: the reply to an event with `once` is kept for a day. */
  onceForMs: 86_400_000,
  /**
   * Deduplication window (90 days) for messages that a sender's format 1 record may still hold.
   * Such a sender may deliver its last messages twice if it stays halted for longer.
   */
  messageForMs: 7_776_000_000,
  /** Cap on retention times: longer ones, such as `Infinity`, count as a hundred years. */
  maxKeptMs: 3_155_760_000_000,
  /** The time for a stopping node to hand over its entities. */
  handOverMs: 5_000,
  /** Timeout of one long poll for an entity's next state. The caller then polls again. */
  watchMs: 60_000,
  /**
   * A node keeps a finished entity's output this long even if `forgetAfterMs` is shorter, so that
   * `result()` calls already in flight still get it.
   */
  endingMs: 10_000,
  /** Memory for those outputs on one node. The oldest are evicted first. */
  maxEndingBytes: 16_777_216,
  /**
   * Client-side statement timeout, after which the outcome is unknown. A healthy store replies
   * within 50 ms.
   */
  statementTimeoutMs: 1_000,
  /**
   * Server-side statement timeout. It fires before the client-side one, so that a slow statement is
   * known to be rolled back.
   */
  serverTimeoutMs: 900,
  /** Timeout for connecting to the server: about eight round trips with TLS and a password. */
  connectTimeoutMs: 3_000,
  /**
   * Timeout for connecting, reading the format and creating the tables, while another node may be
   * doing the same.
   */
  openTimeoutMs: 10_000,
  /** Timeout of background statements. During a dump, an inbox scan can take a second. */
  slowStatementMs: 5_000,
  /** Delay between attempts to upgrade the tables, since each may block other nodes briefly. */
  upgradePauseMs: 1_000,
  /** Polling interval while the server is still running statements that this node has abandoned. */
  crowdedMs: 500,
  /**
   * Byte budget shared by a statement's reads while their sizes are unknown: about 50 ms of work.
   */
  firstReadBytes: 2_097_152,
  /** A larger read gets its own statement, so that small reads do not wait for it. */
  largeReadBytes: 262_144,
  /** Records in one statement: larger statements take longer and are hardly cheaper per record. */
  maxBatch: 500,
  /**
   * A batch is sent as soon as it has this many records and a connection is free. Smaller batches
   * cost the server more per record; larger ones leave it idle while the node computes.
   */
  earlyBatch: 50,
  /** Records in one SQLite batch. Each record blocks the event loop for about 0.05 ms. */
  maxBlockingBatch: 100,
  /** Records per page of `check` and `migrateAll`. A page blocks the event loop for about 20 ms. */
  scanRecords: 200,
  /** Byte limit of a `check` or `migrateAll` page, which bounds memory when records are large. */
  scanBytes: 4_194_304,
  /**
   * Total size of the bodies in one statement. A slow network transfers this within the timeout.
   */
  maxBatchBytes: 8_388_608,
  /** Receipts, messages and other rows that one statement writes in addition to its records. */
  maxBatchRows: 10_000,
  /** A larger write gets its own statement, so that small writes do not wait for it. */
  largeWriteBytes: 1_048_576,
  /** A write with more rows also gets its own statement. */
  largeWriteRows: 2_000,
  /** Added to a statement's timeout for each `largeWriteBytes` and each `largeWriteRows`. */
  largeWriteMs: 250,
  /** Size of one stored record, message or reply: `maxRecordBytes` plus room for its envelope. */
  maxBodyBytes: 67_108_864,
  /**
   * Total size of one write. PostgreSQL accepts 1 GB per statement, and the data is copied on the
   * way.
   */
  maxWriteBytes: 268_435_456,
  /** Characters kept of a dead letter's error: enough for a message and its stack trace. */
  maxErrorLength: 10_000,
  /** Store requests of one session queued for a statement. Further requests are refused at once. */
  maxWaiting: 10_000,
  /** Total body size of those queued requests. Without it, 10,000 large ones could take 10 GB. */
  maxWaitingBytes: 67_108_864,
  /**
   * Events of a node waiting for their entities to load: a minute of an outage at 1,500 events a
   * second. Further events are refused at once.
   */
  maxWaitingEvents: 100_000,
  /** Pending asks and sends of a node, about 1 kB each. Further ones are refused. */
  maxOpenRequests: 100_000,
  /** Events, messages or timers that one entity processes per write. More would save little. */
  maxEventsInWrite: 256,
  /** How long a forgotten (deleted) entity or an expired `once` receipt remains in the store. */
  keepForgottenMs: 3_600_000,
  /** Rows that one `clean` call deletes per table, which keeps the call short. */
  maxCleaned: 1_000,
  /** Dead letters are kept for two weeks: longer than most holidays. */
  keepDeadMs: 1_209_600_000,
  /** Default page size for dead letters. */
  letters: 100,
  /** Largest page of dead letters, and most ids in one call: what one statement can handle. */
  maxLetters: 1_000,
  /** Stored size of an entity's state: 16 MiB with room to spare. Each write stores all of it. */
  maxRecordBytes: 20_971_520,
  /** Values in an entity's state. In memory, an object takes ten times its stored size. */
  maxRecordValues: 4_194_304,
  /** The deferred events of one entity. Each write stores all of them, in two forms. */
  maxDeferredEvents: 100,
  maxDeferredBytes: 1_048_576,
  /** Microsteps caused by one event. More take over a second and indicate an endless loop. */
  maxSteps: 120_000,
  /** Bytes read from one entity's inbox at a time. The first message is read whatever its size. */
  maxInboxBytes: 1_048_576,
  /** Length of a cluster or kind name as UTF-8. A PostgreSQL index entry holds 2,704 bytes. */
  maxKindBytes: 255,
  /**
   * Length of the state that lists search, as UTF-8. It shares an index entry with the cluster and
   * kind names.
   */
  maxStateBytes: 2_000,
  /**
   * Length of a key or a `once` id as UTF-8. One index entry holds both, plus the cluster and kind
   * names.
   */
  maxKeyBytes: 1_024,
} as const;

/** Limits of the transitions that histories and feeds record. */
export const HISTORY = {
  /**
   * Size of the event and the emitted events in one history entry. Histories are read by humans.
   */
  maxEntryBytes: 65_536,
  /**
   * The same size for a feed entry. Applications consume feeds, so it matches the state's limit.
   */
  maxFeedEntryBytes: DURABLE.maxRecordBytes,
  /** Values copied for one entry. Copying this many takes up to about 200 ms. */
  maxCopiedValues: 1_048_576,
  /** A write accepts no more events once its recorded transitions reach this size. */
  fullBytes: 1_048_576,
  /**
   * Total size of a write's transitions: half the store's limit, leaving room for everything else.
   */
  maxWriteBytes: DURABLE.maxWriteBytes / 2,
  /** Feeds per kind. Each feed adds a row with the whole context to every transition. */
  maxFeeds: 16,
  /** Default and maximum number of entries in a page of `history()`. */
  pageEntries: 100,
  maxPageEntries: 1_000,
  /** Byte limit of a page, so that it fits in one message between nodes. */
  pageBytes: 524_288,
} as const;

/** Per-process limits of a `chartmesh/web` handler. Its `limits` option overrides each of them. */
export const WEB_LIMITS = {
  /** Size of a request body. Enough for a long form, but not meant for file uploads. */
  bodyBytes: 65_536,
  /** Nesting depth of a body. Bounded because schema validation and encoding are recursive. */
  bodyDepth: 32,
  /** Timeout for receiving the whole body. Bounds slow senders. */
  bodyMs: 10_000,
  /** Entities in one request, and thus on one page. Each costs a read when the stream starts. */
  entitiesPerStream: 100,
  /** Open streams of one caller: four for each browser, on several devices. */
  streamsPerCaller: 20,
  /** Open streams of all callers. Bounds memory however many accounts an attacker has. */
  streams: 20_000,
  /** Estimated memory of the states that one caller watches: a full page of 160 kB strings. */
  stateBytesPerCaller: 33_554_432,
  /** The same for all callers. An entity counts once, however many watch it. */
  stateBytes: 268_435_456,
  /** Sustained request rate of one caller. High enough for a user who drags a slider. */
  requestsPerSecond: 50,
  /** Burst size for `requestsPerSecond`: one event for each entity of two full pages. */
  requestBurst: 200,
  /**
   * Lifetime of a stream. `caller` runs again on reconnect, so a revoked role can stay in effect
   * this long.
   */
  streamMs: 60_000,
  /** Keep-alive interval of a stream. Proxies close an idle one after 30 s or more. */
  pingMs: 15_000,
  /**
   * Timeout for an entity, `caller` or a schema. The client then retries, possibly on another
   * server.
   */
  askMs: 10_000,
} as const;

/** Limits of `chartmesh/web` that no option changes. */
export const WEB = {
  /**
   * Length of a client's idempotency key (`once`). Together with the hash of the caller's id, it
   * must fit in `maxKeyBytes`.
   */
  maxOnceLength: 128,
  /** The id of a caller, as UTF-8. Enough for an e-mail address. */
  maxCallerBytes: 256,
  /**
   * How often one request's rules are evaluated if the state that they read keeps changing before
   * the event is processed.
   */
  maxChecks: 3,
  /** Validation issues of an event that are returned to its sender. */
  maxIssues: 20,
  /** Length of one validation message, which may quote the event. */
  maxIssueLength: 200,
  /**
   * Callers tracked by the rate limiter. Beyond this, the oldest are evicted and get a new burst.
   */
  maxCallers: 100_000,
  /** Jitter: a stream ends up to this share early, so that pages do not all reconnect together. */
  jitterShare: 0.2,
  /**
   * A stream closes once an entity has been unavailable this long: another process may reach it.
   */
  unavailableMs: 5_000,
  /**
   * Minimum interval between reported errors about a kind's states, since one fault affects all of
   * its streams.
   */
  reportMs: 1_000,
  /** Minimum interval between reports of one exceeded limit, which clients keep running into. */
  limitReportMs: 60_000,
  /** `toNode` closes the socket of a client that reads nothing for this long. */
  stalledMs: 30_000,
  /** Chunk size of `toNode`. A connection of 3 kB/s transfers one chunk within `stalledMs`. */
  writeBytes: 65_536,
} as const;

/** Defaults and limits of `step` and `cron` in `chartmesh/machine`. */
export const STEPS = {
  /** Default retries. With the backoff below, a step outlasts an outage of about twelve minutes. */
  retries: 10,
  minDelayMs: 1_000,
  /** Backoff cap: each step retries within five minutes after a service recovers. */
  maxDelayMs: 300_000,
  /** Default attempt timeout. Longer than that of most services, whose own errors say more. */
  timeoutMs: 60_000,
  /** Progress is stored at most this often, since each report writes the whole record. */
  reportMs: 1_000,
  /** Size of one progress report. It must leave room in the record for the rest of the state. */
  progressLimits: { maxBytes: 1_048_576, maxValues: 262_144 },
  /** The length of a step's own idempotency key. Most providers accept 255 characters or fewer. */
  maxKeyLength: 1_024,
  /** A step that runs this long without an `await` is reported as blocking the event loop. */
  blockingMs: 1_000,
  /**
   * Jitter: a backoff is shortened by up to this share, so that steps that failed together do not
   * retry together.
   */
  jitterShare: 0.25,
  /**
   * An attempt interrupted by a crash is retried up to this count, regardless of `retries`.
   * Crash-loop isolation needs seven crashes to find the entity that kills its process, and the
   * steps of other entities must survive those.
   */
  attemptsDespiteCrashes: 10,
  /** An attempt that still holds its permit this long after its timeout has ignored its signal. */
  unsettledMs: 60_000,
  /**
   * If the clock goes back by more than a week, the earlier reading is taken to be wrong, so that
   * it does not suspend a schedule.
   */
  maxSetBackMs: 604_800_000,
} as const;

/** Timing and limits of `limit()`, and of steps that wait for a permit. */
export const PERMITS = {
  /** Default time for which a silent node keeps its permits: longer than most calls. */
  graceMs: 6_000,
  /** A shorter grace would let one late heartbeat take the permits of a healthy node. */
  minGraceMs: 3_000,
  /** A node that holds or wants permits writes to the ledger at least this often. */
  heartbeatMs: 1_000,
  /** The most that the gap between two writes adds to a node's silence. */
  maxGapMs: 1_500,
  /** A node that has missed two heartbeats gets no more turns. */
  unresponsiveMs: 2_500,
  /** A node whose writes lose this often in a row asks the other nodes to pause theirs. */
  conflictsBeforePause: 3,
  /** The pause covers a write that is under way, a read and the next write of the losing node. */
  pausedRoundTrips: 3,
  /** The longest such pause, which must not make a node miss its heartbeats. */
  maxPauseMs: 500,
  /** An attempt may start only within this share of `graceMs` after its node's last write. */
  validShare: 0.75,
  /**
   * A start counts from this much later, or from the end of its attempt, because the provider
   * counts a request when it arrives. In a short window the time is at most `transitShare` of it.
   */
  transitMs: 50,
  transitShare: 0.05,
  /** The starts of a window are stored in this many steps, so that a daily quota stays small. */
  windowSteps: 250,
  /** The most permits of a node whose attempts have yet to start. Each loads an entity. */
  maxUnstarted: 256,
  /** A node reports this many of its waiting groups, which bounds the size of the ledger. */
  maxWantedGroups: 64,
  /** The length of a group's name, which the ledger contains. */
  maxGroupLength: 200,
  /** An entity with more queued steps stays loaded, since each permit would restore all of them. */
  maxSleepingSteps: 8,
} as const;

/** Timing and limits of node discovery through a store. */
export const LISTING = {
  /** Interval at which a node renews its discovery entry. Each renewal is one small write. */
  renewMs: 1_000,
  /** Renewal interval while `start` is waiting, and the minimum delay after a slow renewal. */
  joiningMs: 200,
  /**
   * `start` waits for an unreachable node whose entry is younger than this. The value allows for
   * one late renewal.
   */
  freshMs: 2_000,
  /**
   * A node whose entry is older than this is not dialled, and causes no other node to be isolated.
   */
  deadMs: 4_000,
  /**
   * Grace period before isolation, added to the heartbeat interval: two nodes need three renewals
   * to compare their ranks.
   */
  graceMs: 3_000,
  /** A shorter store outage is not reported, since it harms no running node. */
  outageMs: 10_000,
  /** If no entry is fresh, a guest tries entries up to this age, whose nodes may just be slow. */
  guestsMs: 60_000,
  /** Concurrent dials of a guest. One link is enough, but one address may be unresponsive. */
  guestDials: 2,
  /** Retention of entries that are not renewed. Entries of live nodes outlast a typical outage. */
  keptMs: 600_000,
  /** Entries returned by one read. Far more than the nodes of a full mesh. */
  maxNodes: 1_000,
  /** Ports that a node tries when `port` is not set: one for each process on a host. */
  ports: 256,
} as const;

/** Links through the store (the option `links`). */
export const STORE_LINKS = {
  /** How long TCP may take before the store is tried. A firewall drops dials without an answer. */
  tcpFirstMs: 500,
  /** Multiplies the timeouts of a handshake, since each of its messages takes two statements. */
  handshakeFactor: 5,
  /** A link through the store tries TCP again after this time, and then at doubling intervals. */
  minTcpRetryMs: 5_000,
  /** The longest of those intervals. */
  maxTcpRetryMs: 60_000,
  /** Data in one packet. A large message must not delay the other links of its process. */
  packetBytes: 262_144,
  /** Data of one link that its receiver has not read, and that the store therefore holds. */
  windowBytes: 1_048_576,
  /** Data after which one statement takes no further packets. */
  exchangeBytes: 1_048_576,
  /** Timeout of a statement. No packet is committed later, so readers look back this far. */
  exchangeTimeoutMs: 2_000,
  /** Pause after a failed statement. */
  retryMs: 250,
  /** Poll interval with notifications, which only covers lost ones. */
  notifiedPollMs: 1_000,
  /** Longest poll interval without notifications. It delays the first message after a pause. */
  idlePollMs: 50,
  /** Poll interval without notifications and without links. It delays only dials. */
  unlinkedPollMs: 250,
  /** How long a commit waits for the server's NOTIFY lock, which any database can hold. */
  notifyWaitMs: 250,
  /** How long a process polls instead of notifying, after NOTIFY has failed. */
  withoutNotifyMs: 30_000,
  /** Retention of packets that nobody takes. Their links have timed out long before. */
  keptMs: 60_000,
} as const;

/** Defaults and limits of feed consumers. */
export const FEEDS = {
  /** Default handler timeout, the same as for an ask. Other entities wait while a handler runs. */
  handlerMs: 10_000,
  /** Lowest handler timeout. A shorter one would cancel the feed's own statements. */
  minHandlerMs: 100,
  /** Highest handler timeout. A longer transaction keeps PostgreSQL from vacuuming the inbox. */
  maxHandlerMs: 600_000,
  /**
   * Handler timeout on SQLite, where a handler blocks all writes and those time out after
   * `DURABLE.statementTimeoutMs`.
   */
  lockingHandlerMs: 500,
  /**
   * Time slice of one entity. After it, the transaction takes no more transitions and the next
   * entity is served.
   */
  sliceMs: 100,
  /** The time slice on SQLite, where asks are blocked for its duration. */
  lockingSliceMs: 10,
  /**
   * Transitions per transaction. Each takes a savepoint, and more than 64 savepoints slow down all
   * PostgreSQL readers.
   */
  maxStepsInTransaction: 50,
  /** Transitions of one entity that are delivered before the other entities are served. */
  stepsPerEntity: 25,
  /**
   * Entities per page. A consumer holds `stepsPerEntity` transition ids for each of them, but only
   * the bodies that its current transaction has fetched.
   */
  keysInPage: 50,
  /**
   * Transitions that a transaction may prefetch for each one that it has handled. Three statements
   * then fetch a full transaction.
   */
  prefetchFactor: 6,
  /** A larger transition is not prefetched, so that a consumer prefetches less than 1 MiB. */
  maxPrefetchedBytes: 16_384,
  /** Backoff after a failed delivery. It doubles from `firstRetryMs` up to `lastRetryMs`. */
  firstRetryMs: 1_000,
  lastRetryMs: 60_000,
  /**
   * Failed deliveries that a node reports per feed and window. The lag counts them all.
   */
  maxReported: 10,
  reportWindowMs: 60_000,
  /**
   * Transitions that have waited this long without a consumer are reported. A deploy is quicker.
   */
  untakenMs: 60_000,
  /** Cap on the transitions counted for a feed's lag: an index scan of about 10 ms. */
  maxCounted: 100_000,
  /**
   * The store aborts a transaction that has been idle this much longer than the handler timeout.
   */
  graceMs: 2_000,
  /**
   * Lock timeout as a share of the handler timeout, so that the error names the lock as the cause.
   */
  lockShare: 0.5,
  /**
   * Lock timeout of a transition while earlier ones of its transaction hold their locks. It is far
   * below PostgreSQL's `deadlock_timeout` of 1 s, for which a deadlock would stall both sides.
   */
  conflictMs: 50,
  /** How long after such a conflict a consumer takes turns with the feed's other consumers. */
  exclusiveMs: 60_000,
  /**
   * PostgreSQL connections of one node for feeds, opened on demand. With more than 8 feeds,
   * transactions may have to queue.
   */
  maxConnections: 16,
  /** Delay between a feed's attempts to lock the SQLite file. All other writers retry sooner. */
  sqliteGiveWayMs: 25,
} as const;

/** Defaults and limits of `index`, `list` and `count`. */
export const LISTS = {
  /** Indexes per kind. Each costs one row per entity, and all their names must fit in one entry. */
  maxIndexes: 16,
  /** Sorts per kind. They cost like indexes, and their stored names are twice as long. */
  maxSorts: 8,
  /** Characters in the name of an index or a sort. */
  maxNameLength: 64,
  /**
   * Length of an indexed string as UTF-8. It shares an index entry with the cluster, kind and key.
   */
  maxValueBytes: 512,
  /** The default of `limit`. */
  pageItems: 100,
  /** Highest `limit`. Decoding this many records blocks the event loop for about 20 ms. */
  maxPageItems: 1_000,
  /** Total size of the records that are loaded together and sent in one message. */
  partBytes: 524_288,
  /** Index entries scanned by the first statement of a search: a few milliseconds. */
  firstSteps: 1_000,
  /**
   * Factor by which the scan grows in each round, so that earlier rounds add little to the cost.
   */
  growth: 5,
  /**
   * Most index entries that one statement scans in key order. SQLite blocks the event loop
   * meanwhile.
   */
  maxSteps: 25_000,
  /** Most entries of a sort that one statement scans. The node receives all of them. */
  maxSortSteps: 5_000,
  /** Most entities in the requested states that one statement sorts by key. */
  maxSorted: 125_000,
  /**
   * Pending calls per kind on one node. Pages load one at a time, so further calls would time out.
   */
  maxOpen: 1_000,
} as const;

/** The search of `explore`. */
export const EXPLORE = {
  /** One fault finds most bugs, and each further one multiplies the runs by ten or more. */
  faults: 1,
  /** A few minutes of CPU time. */
  maxRuns: 10_000,
  /** A longer run most likely belongs to a machine that never stops. */
  maxMoves: 300,
  /** More writes without a pause mean that entities keep sending messages to each other. */
  maxWritesPerMove: 1_000,
  /** The start of an endless run is enough to show its loop. */
  endlessTraceLines: 30,
  /** The most characters of an input, an event or a context in a trace. */
  maxValueLength: 300,
  /** An outage must end, even for a step with infinite retries. */
  maxOutageRetries: 30,
  /** An entity that halts again after so many retries in a run needs a new machine. */
  maxOperatorRetries: 4,
  /** A wait for a permit cannot be skipped, so it is simulated only for this long. */
  maxQueueMs: 3_600_000,
  /** A getter in `setup({ actors })` may return a new machine at each level. */
  maxMachineDepth: 20,
  /** Longer than the default timeout of an `ask`, after which an action may go on. */
  maxActionMs: 60_000,
  /** Pruning compares times at this precision. A restart, the shortest fault, takes longer. */
  timeGrainMs: 1_000,
} as const;
