/** The defaults and limits of histories and feeds, which record an entity's transitions. */
import { DURABLE } from './durable.ts';

/** Limits of the transitions that histories and feeds record. */
export const HISTORY = {
  /**
   * Size of the event and the emitted events in one history entry. Histories are read by humans.
   */
  maxEntryBytes: 65_536,
  /**
   * Size of the event and the emitted events in one feed entry. Applications consume feeds, so it
   * matches the limit of an entity's state.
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
  maxEntriesInTransaction: 50,
  /** Transitions of one entity that are delivered before the other entities are served. */
  entriesPerEntity: 25,
  /**
   * Entities per page. A consumer holds `entriesPerEntity` transition ids for each of them, but
   * only the bodies that its current transaction has fetched.
   */
  keysInPage: 50,
  /**
   * Transitions that a transaction may prefetch for each one that it has handled. Three statements
   * then fetch a full transaction.
   */
  prefetchFactor: 6,
  /** A larger transition is not prefetched, so that a consumer prefetches less than 1 MiB. */
  maxPrefetchedBytes: 16_384,
  /** Highest value of the option `batch`. A consumer then prefetches less than 16 MiB. */
  maxBatch: 1_000,
  /** A batch accepts no more transitions once their stored size reaches this. */
  fullBatchBytes: 8_388_608,
  /**
   * Delay of the next scan after one that did not fill a batch. Without it, a consumer that keeps
   * up with its writers would spend a transaction on every few transitions.
   */
  lingerMs: 25,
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

/** Defaults and limits of `backfill`. */
export const BACKFILLS = {
  /** A page ends at this many entities or bytes. Writes of its entities wait for it. */
  pageRecords: 250,
  pageBytes: 262_144,
  /** A page also ends after this much computing, since migration functions may be slow. */
  sliceMs: 20,
  /** A backfill or retention sweep waits at this backlog, which is two of the largest batches. */
  maxWaiting: 2 * FEEDS.maxBatch,
  /** Delay between attempts while the backlog is full. */
  pollMs: 50,
  /**
   * After each page, a backfill sleeps for as long as the page took, but at most this long. A page
   * that took longer has spent that time waiting, for example for a node.
   */
  maxRestMs: 1_000,
  /** Default limit on the time without progress. It outlasts the lease of a dead node. */
  timeoutMs: 30_000,
  /** How long the progress of an interrupted backfill is kept. */
  resumableMs: 30 * 86_400_000,
  /** Unreadable entities that are listed and reported. All are counted. */
  maxFailures: 20,
  /** Lock timeout on PostgreSQL. It is below `deadlock_timeout`, so writes win a deadlock. */
  lockMs: 200,
  /** Statement and idle timeout on PostgreSQL. It is below the timeout of the waiting writes. */
  idleMs: 500,
} as const;
