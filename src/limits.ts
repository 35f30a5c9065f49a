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
  /** The longest time from first byte to confirmed session: ten intercontinental round trips. */
  handshakeTimeoutMs: 3_000,
  /** The longest time from accepting a link to its whole first message. Bounds slow senders. */
  helloTimeoutMs: 1_000,
  /** The longest wait for a TCP answer. Linux alone would wait about two minutes. */
  connectTimeoutMs: 5_000,
  /** Handshakes under way, from all addresses. Bounds the memory for peers without a proof. */
  maxPendingHandshakes: 128,
  /** Handshakes under way from an address or a /64 of IPv6. Nodes on loopback share an address. */
  maxPendingPerAddress: 64,
  /**
   * Links accepted per second after a burst. The node resets more links at once. A failed handshake
   * from an address without members counts twice, so a flood takes less of the processor.
   */
  acceptsPerSecond: 200,
  /** Links accepted at once after a quiet time. A quarter is reserved for members' addresses. */
  acceptBurst: 400,
  /**
   * Failed handshakes of an address, under way or not yet forgiven. At this number the address has
   * to wait. Enough for a few misconfigured nodes behind an address.
   */
  maxFailuresPerAddress: 16,
  /** Failures of an address forgiven per second: its flood gets 4 handshakes a second, not 200. */
  failuresForgivenPerSecond: 4,
  /** The age at which a handshake gives way if places are short. A slow round trip is 300 ms. */
  yieldAfterMs: 500,
  /**
   * The time a peer has to close a link after this node has closed its side. Then the node resets
   * the link. A replaced link gets this time again as long as bytes move on it. If it worked until
   * then, its bytes may rest for the silence limit.
   */
  closeTimeoutMs: 1_000,
  /**
   * Dials without a TCP answer at once, so that a node does not act like a port scanner. Calls,
   * hearsay and repeated dials count apart; a repeated dial counts for `FIXED.connectTurnMs` only.
   */
  maxDials: 8,
  /** Control messages waiting for a peer that does not read. Above this the link is reset. */
  maxControlQueueBytes: 262_144,
  /** Data waiting for one peer. The node refuses more with `OverloadedError`. */
  maxDataQueueBytes: 16_777_216,
  /** A user's message on the wire. Give all nodes one value, at least `FIXED.minMessageBytes`. */
  maxMessageBytes: 1_048_576,
  /** Unanswered asks to a peer, and likewise from a peer. At most `FIXED.maxPendingAsks`. */
  maxPendingAsks: 10_000,
  /** Actors on this node. */
  maxActors: 1_000_000,
  /**
   * Monitors and links of this node: for itself, and for each peer with links here. Also the
   * monitors of each peer for actors of this node.
   */
  maxMonitors: 100_000,
  /** Messages waiting for a server, and unsettled promises of a function. */
  maxMailbox: 10_000,
  /** Names and group memberships of the actors of this node. Give all nodes the same value. */
  maxNames: 10_000,
  /** Names and group memberships known of all peers together. Each takes some 550 bytes. */
  maxNamesInAll: 200_000,
  /** Subscriptions of a node to states of actors here. Each costs a message per change. */
  maxObservers: 10_000,
  /** Nodes in the view, tombstones included. A whole view must fit into the control queue. */
  maxNodes: 2_048,
  /** Guests connected to this node. Each takes some 40 KiB, and a heartbeat per interval. */
  maxGuests: 1_000,
  /** The largest view in every `hello`. Only new nodes get a larger view; all compare digests. */
  maxHelloEntries: 8,
  /**
   * Entries sent per half a heartbeat interval because digests differ, and at least a whole view.
   * Eight nodes send at once, and a hundred take turns.
   */
  maxOfferedEntries: 64,
  /** Entries in one gossip message. */
  maxGossipEntries: 256,
  /** Unfinished calls of connect, ping and roundTrip. */
  maxPendingCalls: 1_024,
  /** How long a peer is remembered after its goodbye: long enough for stale gossip to die out. */
  leftRetentionMs: 600_000,
  /** The time after which a node forgets a lost peer, and stops dialling (serf, Pekko: 24 h). */
  downRetentionMs: 86_400_000,
  /**
   * A node known only by hearsay counts as down when no node has met it for this time. A node never
   * met is not dialled any longer, either.
   */
  hearsayRetentionMs: 600_000,
  /** How often a node sends its whole view to a random peer, in case changes were lost. */
  fullSyncIntervalMs: 60_000,
  /**
   * The wait before a node dials a peer known only by hearsay, since the peer probably dials first.
   * Applies once per `maxDials` known nodes.
   */
  hearsayDialDelayMs: 500,
  /** The time in which sessions proven by an old secret are renewed or closed. */
  secretGraceMs: 600_000,
  /** The age at which a session replaces its keys. */
  rekeyIntervalMs: 3_600_000,
  /** The wait before a node tries the advertised address of a new peer. */
  dialBackDelayMs: 1_000,
  /** The interval between two reports of the same kind about the same address. */
  reportIntervalMs: 10_000,
} as const;

export type Limits = { readonly [K in keyof typeof LIMITS]: number };

/** Limits of the wire format and of the rules of a cluster. No option changes them. */
export const FIXED = {
  /** A frame before the proof. Each side sends only two of them. */
  maxPreAuthFrameBytes: 1_024,
  /** One signed record, without its header and tag. */
  maxRecordBytes: 65_536,
  maxHandshakeExtBytes: 256,
  /** The time without any peer until a node warns. Nodes started together meet sooner. */
  aloneAfterMs: 60_000,
  maxSecrets: 4,
  maxSecretLength: 255,
  /** A shorter secret can be guessed by an active impostor. The node warns, and starts. */
  weakSecretBytes: 16,
  maxClusterNameBytes: 64,
  maxNodeNameLength: 64,
  maxNodeIdBytes: 330,
  /** The name of an actor or a group, as UTF-8. Every node stores each name. */
  maxActorNameBytes: 255,
  /** The depth and number of values in a record. A million empty maps cost 109 ms to decode. */
  maxDecodeDepth: 64,
  maxDecodeNodes: 65_536,
  /**
   * The time for building the sets and maps of a record, above the usual cost. 65,000 numbers
   * chosen to collide need 5 s, and several members may do so at once.
   */
  maxCollectingMs: 12,
  /** Values in one message of a user. The batch around the message needs a few more. */
  maxPayloadValues: 65_000,
  /** The lowest `maxMessageBytes`. Messages between nodes have to fit, such as error texts. */
  minMessageBytes: 4_096,
  /** The highest `maxPendingAsks`, since the number of an ask has so many slots. */
  maxPendingAsks: 65_536,
  /** Asks above `maxPendingAsks` for the nodes themselves, for example to end a silent actor. */
  maxServiceAsks: 1_000,
  /** Data written to a link and not yet taken by the network. A heartbeat may wait behind it. */
  maxDataAheadBytes: 262_144,
  /** Replaced links of one peer that are still read. Each costs a socket; the oldest is cut. */
  maxReplacedLinks: 8,
  /** The share of `maxDataQueueBytes` above which a peer counts as busy. There is still room. */
  busyShare: 1 / 2,
  /** The share below which a busy peer is free again. The gap to `busyShare` avoids flicker. */
  calmShare: 1 / 8,
  recordsPerKey: 2 ** 32,
  /** Node.js fires a longer timer after 1 ms. */
  maxTimerMs: 2 ** 31 - 1,
  /**
   * The next dial begins at most this long after the TCP answer, so a hanging dial blocks no other.
   * A handshake with a larger lag counts as slow, and the node then begins fewer at once.
   */
  dialTurnMs: 500,
  /**
   * Without a TCP answer, a repeated dial to a known address lets the next dial begin after this
   * time. So 160 absent nodes per second can be dialled; most living nodes answer earlier.
   */
  connectTurnMs: 50,
  /** `dialTurnMs` while handshakes are slow. */
  maxDialTurnMs: 1_000,
  /** A timer that fires later than this shows a process with hardly any processor time. */
  lateTimerMs: 50,
  /** How many times a process with hardly any processor time waits for a handshake. */
  maxLateWaits: 4,
  /** How long the node remembers the duration of handshakes, so only recent speed counts. */
  paceMemoryMs: 10_000,
  /** The largest multiple of `hearsayDialDelayMs`, since the peer may not know of this node. */
  maxHearsayDelays: 20,
  /** How many times an address check waits another `dialBackDelayMs` for quicker handshakes. */
  maxDialBackDelays: 30,
  /** A guest closes a link unused for this time. */
  guestIdleMs: 60_000,
  /** The longest wait of a guest for links to all nodes. Even slow hosts answer a dial by then. */
  guestLinksMs: 1_000,
  /** Then the guest no longer waits for the missing nodes, for this time. */
  guestPatienceMs: 30_000,
  /** The longest wait of a parked handshake for the handshake that goes first. */
  maxParkMs: 1_000,
  /** The time in which an older session must answer to keep its name, unless T/2 is shorter. */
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
  /** The data of a request or an answer. Every carrier can take this size. */
  maxPayloadBytes: 4_194_304,
  /** Shards in a table of owners. Each node in the table costs 8 bytes per shard. */
  maxShards: 65_536,
  /** Running handlers of a transport. A handler counts until its real end. */
  maxConcurrentHandlers: 100,
  /** Handlers of one shard at once: unlimited, as few shards have requests at the same time. */
  maxConcurrentPerShard: Number.POSITIVE_INFINITY,
  /** Requests waiting for a handler or for their turn. The transport refuses more at once. */
  maxWaitingRequests: 10_000,
  /** The data of all waiting requests together. 10,000 of the largest would take 40 GB. */
  maxWaitingBytes: 67_108_864,
  /** Unanswered requests of a transport. */
  maxPendingRequests: 10_000,
  /** Messages given to a memory transport within one turn: twice `maxPendingRequests`. */
  maxQueuedFrames: 20_000,
  /** The time a handler may take before its caller gets a `HandlerTimeoutError`. */
  handlerTimeoutMs: 30_000,
  /**
   * After the TTL of a request, its sender waits so long to hear whether a handler has begun. A
   * longer time would delay the error for a node that does not answer.
   */
  expiryNewsMs: 500,
  /** The time limit of a request without `timeoutMs`. */
  requestTimeoutMs: 5_000,
  /** The time for running handlers when their transport or node closes. An abort follows. */
  closeTimeoutMs: 5_000,
  /** Handlers of keys kept for the next request. The least recently used handler goes first. */
  maxCachedKeys: 1_024,
  /** Keys whose shard a client remembers. A hash takes some 5 us. */
  maxKnownKeys: 10_000,
  /** A client hashes a longer key each time, which bounds its memory. */
  maxKnownKeyLength: 256,
  /** The idle time after which the actor of a key ends. The next message starts a new actor. */
  actorIdleMs: 120_000,
  /** The time the handler or the actor of a key has to finish its work when it has to end. */
  actorEndMs: 30_000,
} as const;

/** Entities and their stores. */
export const DURABLE = {
  /** Of each kind; fixed by the format of stored data, as it decides the shard of each key. */
  shards: 256,
  /** An entity without work sleeps after this time. */
  idleMs: 60_000,
  /** The default budget for the idle entities of a node is this share of the heap limit. */
  idleCacheShare: 0.25,
  /** The most that the default budget can be: some 18,000 small entities. */
  idleCacheBytes: 268_435_456,
  /** The estimated heap of a loaded entity: this, plus a multiple of the size of its record. */
  entityHeapBytes: 12_288,
  heapBytesPerRecordByte: 5,
  /** The default time limit of an ask: longer than the default lease of a silent owner. */
  askMs: 10_000,
  /** A shorter lease would not outlast one renewal that is lost and runs into its time limit. */
  minLeaseMs: 2_000,
  /** The entities of a failed machine are unavailable for a whole lease. */
  maxLeaseMs: 600_000,
  /** Nodes of one store that have not met by then are told. Seeds are tried again sooner. */
  missingLinkMs: 5_000,
  /** The answer of an event with `once` is known for a day. */
  onceForMs: 86_400_000,
  /**
   * For 90 days an entity recognises a message that a record of format 1 may still hold. A sender
   * of that format which stays halted for longer may repeat its last messages.
   */
  messageForMs: 7_776_000_000,
  /** Longer times, such as `Infinity`, count as a hundred years. */
  maxKeptMs: 3_155_760_000_000,
  /** The time for a stopping node to hand over its entities. */
  handOverMs: 5_000,
  /** The time of a request for the next state of an entity. The asker then asks again. */
  watchMs: 60_000,
  /**
   * A node keeps the output of a finished entity this long despite a shorter `forgetAfterMs`, for
   * calls of `result()` that are on their way to it.
   */
  endingMs: 10_000,
  /** The memory for those outputs on one node. The oldest ones leave first. */
  maxEndingBytes: 16_777_216,
  /** Until a statement without a reply counts as unknown: a healthy store answers within 50 ms. */
  statementTimeoutMs: 1_000,
  /** Until the server ends a slow statement undone: this sure answer precedes the limit above. */
  serverTimeoutMs: 900,
  /** To connect to the server: some eight round trips with TLS and a password. */
  connectTimeoutMs: 3_000,
  /** To connect, read the format and create the tables, while another node may do the same. */
  openTimeoutMs: 10_000,
  /** For statements that no caller waits for. A dump makes a search of the inbox take a second. */
  slowStatementMs: 5_000,
  /** Between attempts to upgrade the tables, each of which may hold up other nodes for a moment. */
  upgradePauseMs: 1_000,
  /** While the server still runs the statements that a node gave up, the node asks so often. */
  crowdedMs: 500,
  /** The bytes for all reads of a statement while their sizes are unknown: some 50 ms of work. */
  firstReadBytes: 2_097_152,
  /** A read with more bytes travels alone, so that small reads need not wait for it. */
  largeReadBytes: 262_144,
  /** Records in one statement: larger statements take longer and are hardly cheaper per record. */
  maxBatch: 500,
  /**
   * The records to send at once when a connection is free. Smaller statements cost the server more
   * per record, and larger statements leave the server idle while the node computes.
   */
  earlyBatch: 50,
  /** The same for SQLite, which stops the event loop for some 0.05 ms a record. */
  maxBlockingBatch: 100,
  /** A page of `check` and `migrateAll`, which stops the event loop for some 20 ms. */
  scanRecords: 200,
  /** Such a page ends at so many bytes, so that large records take no more memory. */
  scanBytes: 4_194_304,
  /** The bytes of all bodies in a statement. A slow line carries this within the time limit. */
  maxBatchBytes: 8_388_608,
  /** The answers, messages and other rows beside the records of one statement. */
  maxBatchRows: 10_000,
  /** A write with more bytes travels alone, so that small writes need not wait for it. */
  largeWriteBytes: 1_048_576,
  /** The same for a write with more rows. */
  largeWriteRows: 2_000,
  /** A statement gets this further time for each `largeWriteBytes` and each `largeWriteRows`. */
  largeWriteMs: 250,
  /** One record, message or answer in a store: `maxRecordBytes`, and room for what surrounds it. */
  maxBodyBytes: 67_108_864,
  /** All parts of one write. PostgreSQL takes 1 GB in a statement, and copies it on the way. */
  maxWriteBytes: 268_435_456,
  /** The characters of the error of a dead letter: enough for a message and its stack. */
  maxErrorLength: 10_000,
  /** Requests of a session without a statement yet. Further requests are refused at once. */
  maxWaiting: 10_000,
  /** Their bodies together: as many of the largest would be 10 GB. */
  maxWaitingBytes: 67_108_864,
  /**
   * Events of a node waiting for their entities to load: a minute of an outage at 1,500 events a
   * second. Further events are refused at once.
   */
  maxWaitingEvents: 100_000,
  /** Asks and sends of a node without an answer, some 1 kB each. Further ones are refused. */
  maxOpenRequests: 100_000,
  /** Events, messages or delays of one entity in a write. More would hardly be cheaper. */
  maxEventsInWrite: 256,
  /** A forgotten entity, and an expired answer of `once`, stay in the store for this time. */
  keepForgottenMs: 3_600_000,
  /** Rows of each table removed by a call of `clean`, which keeps the call short. */
  maxCleaned: 1_000,
  /** A refused message stays in the store for two weeks: longer than most holidays. */
  keepDeadMs: 1_209_600_000,
  /** Dead letters in a page by default. */
  letters: 100,
  /** The same at most, and the ids in one call: as many as one statement takes. */
  maxLetters: 1_000,
  /** The state of an entity as stored: 16 MiB with room to spare. Each write holds all of it. */
  maxRecordBytes: 20_971_520,
  /** The values in that state. An object takes ten times its stored bytes in memory. */
  maxRecordValues: 4_194_304,
  /** Microsteps that follow from one event. More take over a second, and mean an endless loop. */
  maxSteps: 120_000,
  /** The messages of one entity in a read. The first one may have any size. */
  maxInboxBytes: 1_048_576,
  /** Cluster names and kinds, as UTF-8. PostgreSQL takes 2,704 bytes in one entry of an index. */
  maxKindBytes: 255,
  /** The state in lists, as UTF-8: an entry holds it beside the cluster and the kind. */
  maxStateBytes: 2_000,
  /** Keys, and ids of `once`, as UTF-8: an entry holds two beside the cluster and the kind. */
  maxKeyBytes: 1_024,
} as const;

/** The steps of entities, in their histories and feeds. */
export const HISTORY = {
  /** The event and the emitted events of an entry in a history, which people read. */
  maxEntryBytes: 65_536,
  /** The same for a feed, which programs read: as much as a state may have. */
  maxFeedEntryBytes: DURABLE.maxRecordBytes,
  /** Values that are copied for an entry, which takes up to some 200 ms. */
  maxCopiedValues: 1_048_576,
  /** A write takes no further event once its steps have so many bytes. */
  fullBytes: 1_048_576,
  /** The steps of a write: half of what a store takes, which leaves room for the other parts. */
  maxWriteBytes: DURABLE.maxWriteBytes / 2,
  /** Of a kind. Each one adds a row with the whole context to each step. */
  maxFeeds: 16,
  /** Entries in a page of `history()`: by default, and at most. */
  pageEntries: 100,
  maxPageEntries: 1_000,
  /** A page ends before it has more bytes, so that it fits into a message. */
  pageBytes: 524_288,
} as const;

/** The limits of a handler of `chartmesh/web`, in one process. Its option `limits` changes each. */
export const WEB_LIMITS = {
  /** The body of a request. Enough for a long form; files belong elsewhere. */
  bodyBytes: 65_536,
  /** Objects and arrays inside each other in a body. Schemas and the stored form recurse. */
  bodyDepth: 32,
  /** The time for a whole body. Bounds slow senders. */
  bodyMs: 10_000,
  /** The entities of one request, and so of one page. Each costs a read when the stream begins. */
  entitiesPerStream: 100,
  /** Open streams of one caller: four for each browser, on several devices. */
  streamsPerCaller: 20,
  /** Open streams of all callers. Bounds the memory, however many logins somebody has. */
  streams: 20_000,
  /** Requests of one caller after a burst. More than a hand makes, with a slider, too. */
  requestsPerSecond: 50,
  /** Requests of one caller after a quiet time: an event for each entity of two full pages. */
  requestBurst: 200,
  /** The life of a stream. Then `caller` runs again, so a withdrawn role holds for this time. */
  streamMs: 60_000,
  /** Between two signs of life of a stream. Proxies close a silent one after 30 s or more. */
  pingMs: 15_000,
  /** The wait for an entity, `caller` or a schema. Then the client repeats, maybe elsewhere. */
  askMs: 10_000,
} as const;

/** What no option of `chartmesh/web` changes. */
export const WEB = {
  /** The `once` of a client. With the hash of its caller it must fit into `maxKeyBytes`. */
  maxOnceLength: 128,
  /** The id of a caller, as UTF-8. Enough for an e-mail address. */
  maxCallerBytes: 256,
  /** Runs of the rules for one request, if what they have read changes before the event runs. */
  maxChecks: 3,
  /** The faults of an event that its sender learns. */
  maxIssues: 20,
  /** The text of one fault, which may quote the event. */
  maxIssueLength: 200,
  /** Callers whose rate is known. With more in a few seconds, the oldest get a new burst. */
  maxCallers: 100_000,
  /** A stream ends earlier by up to this share, so that pages do not come back together. */
  jitterShare: 0.2,
  /** A stream with an unavailable entity ends after this time: another process may do better. */
  unavailableMs: 5_000,
  /** Between two reported errors of the states of a kind. One fault shows in all its streams. */
  reportMs: 1_000,
  /** `toNode` closes the socket of a reader that takes nothing for this time. */
  stalledMs: 30_000,
  /** One write of `toNode`. A line with 3 kB a second takes it within `stalledMs`. */
  writeBytes: 65_536,
} as const;

/** Of `step` and `cron` in `chartmesh/machine`. */
export const STEPS = {
  /** With the pauses below, a step outlasts an outage of some twelve minutes. */
  retries: 10,
  minDelayMs: 1_000,
  /** A service that is back hears from each step within five minutes. */
  maxDelayMs: 300_000,
  /** Longer than the time limits of most services, whose own errors say more. */
  timeoutMs: 60_000,
  /** Progress is stored at most this often, since each report writes the whole record. */
  reportMs: 1_000,
  /** The size of one report. It has to leave room in the record for the rest of the state. */
  progressLimits: { maxBytes: 1_048_576, maxValues: 262_144 },
  /** The length of a step's own idempotency key. Most providers accept 255 characters or fewer. */
  maxKeyLength: 1_024,
  /** A step that runs this long without an `await` is reported as blocking the event loop. */
  blockingMs: 1_000,
  /** A pause is shorter by up to this share, so that steps that failed together drift apart. */
  jitterShare: 0.25,
  /**
   * An attempt that a crash has cut off is repeated up to this number, whatever `retries` says.
   * Probation needs seven deaths to find work that ends its process, and its neighbours outlast it.
   */
  attemptsDespiteCrashes: 10,
  /** An attempt that keeps its turn for so long after its time limit has ignored its signal. */
  unsettledMs: 60_000,
  /** A date that was ahead by more than a week was wrong, and must not silence a schedule. */
  maxSetBackMs: 604_800_000,
} as const;

/** How nodes find each other through a store. */
export const LISTING = {
  /** Between two renewals of a node's entry. Each is one small write. */
  renewMs: 1_000,
  /** The same while `start` waits, and the shortest pause after a slow renewal. */
  joiningMs: 200,
  /** `start` waits for an unreachable node with a younger entry: one renewal may be late. */
  freshMs: 2_000,
  /** A node that has not renewed its entry for this time is not dialled, and isolates nobody. */
  deadMs: 4_000,
  /** Added to the heartbeat interval: two nodes need three renewals to compare their ranks. */
  graceMs: 3_000,
  /** A shorter failure of the store is not told, since it harms no running node. */
  outageMs: 10_000,
  /** Without younger entries a guest tries those of this age, whose nodes may only be slow. */
  guestsMs: 60_000,
  /** The dials of a guest at a time. One link is enough, and one address may be silent. */
  guestDials: 2,
  /** The entries of killed nodes stay so long. Those of living nodes outlast usual outages. */
  keptMs: 600_000,
  /** The entries of one reading. Far more than the nodes of a full mesh. */
  maxNodes: 1_000,
  /** The ports that a node tries without the option `port`: one for each process of a machine. */
  ports: 256,
} as const;

/** The consumers of feeds. */
export const FEEDS = {
  /** The default time limit of a handler, as of an ask. The other entities of its turn wait. */
  handlerMs: 10_000,
  /** A shorter limit would hit the statements of the feed itself. */
  minHandlerMs: 100,
  /** A longer transaction keeps PostgreSQL from cleaning the inbox. */
  maxHandlerMs: 600_000,
  /** On SQLite all writes wait for a handler, and give up after `DURABLE.statementTimeoutMs`. */
  lockingHandlerMs: 500,
  /** A transaction takes no further step after this time, and its entity gives way to the next. */
  turnMs: 100,
  /** The same on SQLite, where asks wait for so long. */
  lockingTurnMs: 10,
  /** Each has a savepoint, and more than 64 of them slow all readers of PostgreSQL. */
  maxStepsInTransaction: 50,
  /** Of one entity, before the other entities have their turn. */
  stepsInTurn: 25,
  /** A consumer holds the ids of `stepsInTurn` steps of so many entities, and one step's bytes. */
  keysInPage: 50,
  /** The pause after a failed step doubles from the first to the last one. */
  firstRetryMs: 1_000,
  lastRetryMs: 60_000,
  /** A node tells of so many failed steps of a feed within `toldWithinMs`. Its lag counts all. */
  maxTold: 10,
  toldWithinMs: 60_000,
  /** Steps that have waited for so long without a consumer are told. A deploy is quicker. */
  untakenMs: 60_000,
  /** The steps of one feed that its lag counts: some 10 ms along an index. */
  maxCounted: 100_000,
  /** The store ends a transaction that has rested for this much longer than a handler may take. */
  graceMs: 2_000,
  /** The part of its time that a handler waits for a lock: the error then names the cause. */
  lockShare: 0.5,
  /** Of a node on PostgreSQL, made when needed. Beyond 8 feeds, transactions may have to queue. */
  maxConnections: 16,
  /** Between two attempts of a feed to lock the file. All other writers try more often. */
  sqliteGiveWayMs: 25,
} as const;

/** Of `index`, `list` and `count`. */
export const LISTS = {
  /** Indexes of a kind. Each costs a row for each entity, and all names share an entry. */
  maxIndexes: 16,
  /** The characters of the name of an index. */
  maxNameLength: 64,
  /** A text in an index, as UTF-8: an entry holds it beside the cluster, the kind and the key. */
  maxValueBytes: 512,
  /** The default of `limit`. */
  pageItems: 100,
  /** Decoding so many records stops the event loop for some 20 ms. */
  maxPageItems: 1_000,
  /** The records that are loaded at once, and sent in one message. */
  partBytes: 524_288,
  /** The entries that the first statement of a search reads: a few milliseconds. */
  firstSteps: 1_000,
  /** Each round of a search reads so many times more, so that earlier rounds hardly count. */
  growth: 5,
  /** The most entries of a statement that goes by key. SQLite stops the event loop meanwhile. */
  maxSteps: 25_000,
  /** The most entities in the wanted states that one statement sorts by key. */
  maxSorted: 125_000,
  /** Calls for one kind under way on a node. They take turns, and further ones would time out. */
  maxOpen: 1_000,
} as const;
