/** Defaults and limits of `rooms`. */
export const ROOMS = {
  /**
   * The shards of a kind, which all releases must agree on. A deploy moves the shards of each kind
   * one by one, so more of them would slow down a node with many kinds.
   */
  shards: 64,
  /** With its prefix, the name must fit the 255 bytes of a transport's name. */
  maxNameBytes: 249,
  forgetAfterMs: 3_600_000,
  /** A search for unused rooms visits all rooms. It runs four times per `forgetAfterMs`. */
  minSweepMs: 10,
  maxSweepMs: 60_000,
  /** How long a key without a room is kept for a subscription that has not arrived yet. */
  vacantMs: 10_000,
  /** How long calls wait for a stalled node to take over their shard: the default timeout. */
  ownerWaitMs: 10_000,
  /** The encoded rooms of one result of `list`. */
  maxListBytes: 67_108_864,
  /** The space in a reply for all of a page but its rooms. */
  pageOverheadBytes: 512,
  /** A room's size is checked after this many events, and whenever their number has doubled. */
  firstSizeCheck: 8,
  /** With `ifThrows: 'keep'`, a delay whose transition has thrown fires again after this time. */
  retryDelayMs: 10_000,
  /** The retries of one hour. A room that no deploy has repaired by then frees its key. */
  maxDelayRetries: 360,
  /** A delay that keeps failing is reported every five minutes. */
  retriesPerWarning: 30,
  /** The rooms that subscriptions look up at once. The other pending requests are for calls. */
  maxLookups: 1_000,
  /** The backoff of a subscription that cannot reach its room. */
  minRetryMs: 100,
  maxRetryMs: 2_000,
  /** A subscription fails after this long. It outlasts a move and the detection of a crash. */
  unreachedMs: 60_000,
  /** A room counts as lost once no node has served its kind for this long. */
  unservedMs: 5_000,
  /** How long a room remembers the event of a page: ten times the client's default timeout. */
  receiptMs: 300_000,
  /** A page sends one event at a time, so only the caller's other pages displace its receipt. */
  receiptsPerCaller: 100,
  /** The receipts of one room. They fit into the move of a small state. */
  maxReceipts: 50_000,
  /** The length of each hash in a receipt, in base64: 96 bits. */
  digestLength: 16,
  /** An upper bound for an encoded receipt with a short outcome, such as undefined or a number. */
  receiptBytes: 78,
  reservedOutcomeBytes: 10,
  /** Outcomes up to this size are always kept. Larger ones share `maxOutcomeBytes` in a room. */
  smallOutcomeBytes: 64,
  maxOutcomeBytes: 1_048_576,
  /** The delayed events with an `id` that an update lists, as for an entity. */
  maxShownEvents: 32,
  /** Pages get at most one state of a room in this time, since no store paces its transitions. */
  frameMs: 50,
  /** How often a watched room is read if it is missing or finished, or no watcher may read it. */
  pollMs: 2_000,
  /** Concurrent reads of that sort for one kind, so that invented keys cannot crowd out calls. */
  maxPolls: 100,
} as const;
