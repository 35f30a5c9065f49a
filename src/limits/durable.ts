/** The defaults and limits of entities: their stores, calls and lists. */

/** Defaults and limits of entities and their stores. */
export const DURABLE = {
  /** Shards per kind. Part of the stored format, since it determines the shard of each key. */
  shards: 256,
  /** The most shards that one statement creates or claims, so that it ends in time. */
  shardsAtOnce: 1_024,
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
   * An `onceForMs` below this value causes a warning, since a retry after a fail-over may come
   * later than that.
   */
  shortOnceForMs: 60_000,
  /**
   * Deduplication window (90 days) for messages that a sender's format 1 record may still hold.
   * Such a sender may deliver its last messages twice if it stays halted for longer.
   */
  messageForMs: 7_776_000_000,
  /** Cap on retention times: longer ones, such as `Infinity`, count as a hundred years. */
  maxKeptMs: 3_155_760_000_000,
  /** The default of `handOverMs` in every move except the stop of a node. */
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
  /**
   * An entity that has processed events for this long writes their result, and leaves the remaining
   * events for the next write. Processing blocks the event loop, so slow events, as in a parent of
   * many children, could otherwise cost the node its lease.
   */
  maxComputeMs: 500,
  /** How long a forgotten (deleted) entity or an expired `once` receipt remains in the store. */
  keepForgottenMs: 3_600_000,
  /** Rows that one `clean` call deletes per table, which keeps the call short. */
  maxCleaned: 1_000,
  /** Dead letters are kept for at least two weeks: longer than most holidays. */
  minKeepDeadMs: 1_209_600_000,
  /** Default page size for dead letters. */
  letters: 100,
  /** Largest page of dead letters, and most ids in one call: what one statement can handle. */
  maxLetters: 1_000,
  /** Stored size of an entity's state: 16 MiB with room to spare. Each write stores all of it. */
  maxRecordBytes: 20_971_520,
  /** Values in an entity's state. In memory, an object takes ten times its stored size. */
  maxRecordValues: 4_194_304,
  /**
   * The most deferred events in one record, and their total size. Each write stores all of them, in
   * two forms.
   */
  maxDeferredEvents: 100,
  maxDeferredBytes: 1_048_576,
  /**
   * The most rows and bytes that are loaded at a time from an entity's stored queue of deferred
   * events back into its record. At least one row is always loaded.
   */
  deferredPageRows: 16,
  deferredPageBytes: 65_536,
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
  /** Overviews count the entities of each final state up to this number. */
  maxFinished: 10_000,
  /** Keys that one statement selects for a scan that skips finished entities. */
  unfinishedKeys: 50_000,
  /** Most tombstones that a count subtracts from an index. With more, it reads the records. */
  maxTombstones: 1_000,
  /**
   * Pending calls per kind on one node. Pages load one at a time, so further calls would time out.
   */
  maxOpen: 1_000,
} as const;
