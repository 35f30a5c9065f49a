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
  /**
   * The bounds for the interval between two sweeps for unused rooms. A sweep visits all rooms, and
   * runs four times per `forgetAfterMs`.
   */
  minSweepMs: 10,
  maxSweepMs: 60_000,
  /**
   * How long the bookkeeping for a key without a room is kept, in case a subscription to it has yet
   * to arrive.
   */
  vacantMs: 10_000,
  /**
   * How long calls wait for a stalled node to take over their shard. It equals the default timeout
   * of a call.
   */
  ownerWaitMs: 10_000,
  /** How long a starting node waits for its peers to judge its machine, before it starts anyway. */
  deployCheckMs: 2_000,
  /** How long it still accepts their answers. It outlasts the pauses that heartbeats tolerate. */
  deployAnswerMs: 30_000,
  /** How often a refused node asks again. A stopping peer waits for that, within its own limit. */
  deployRecheckMs: 500,
  /** How many earlier machines of a kind are recognized in a rollback. */
  maxOutlines: 100,
  /** The encoded rooms in one reply of a node. With its other fields, it fits into a payload. */
  replyBytes: 4_000_000,
  /** The total encoded size of the rooms in one result of `list`. */
  maxListBytes: 67_108_864,
  /**
   * The bytes that are reserved in a reply of `list` for everything except the rooms themselves.
   */
  pageOverheadBytes: 512,
  /** A room's size is checked after this many events, and whenever their number has doubled. */
  firstSizeCheck: 8,
  /**
   * A watched room's size is also checked once in this many updates. Each update already reads the
   * whole context, so these checks add little.
   */
  updatesPerSizeCheck: 32,
  /** The most event types that are remembered for a failed trial. A type may contain an id. */
  maxFaultyTypes: 1_000,
  /** A delay whose transition has thrown fires again after this time. */
  retryDelayMs: 10_000,
  /**
   * The most retries of such a delay, which take one hour. A room that no deploy has repaired by
   * then frees its key.
   */
  maxDelayRetries: 360,
  /**
   * A delay that keeps failing is reported once per this many retries, which is every five minutes.
   */
  retriesPerWarning: 30,
  /**
   * The most concurrent requests with which subscriptions locate their rooms. The rest of the limit
   * on pending requests is left for calls.
   */
  maxLookups: 1_000,
  /** The backoff of a subscription that cannot reach its room. */
  minRetryMs: 100,
  maxRetryMs: 2_000,
  /** A subscription fails after this long. It outlasts a move and the detection of a crash. */
  unreachedMs: 60_000,
  /** A room counts as lost once no node has served its kind for this long. */
  unservedMs: 5_000,
  /**
   * How long a room keeps the receipt of an event from a browser, by which it recognizes a retry.
   * This is ten times the client's default timeout.
   */
  receiptMs: 300_000,
  /**
   * The most receipts that a room keeps for one caller. A browser tab sends one event at a time, so
   * only the caller's other tabs can evict its receipt.
   */
  receiptsPerCaller: 100,
  /**
   * The most receipts of one room. Together with a small state, they stay within the size limit for
   * a move to another node.
   */
  maxReceipts: 50_000,
  /** The length of each hash in a receipt, in base64: 96 bits. */
  digestLength: 16,
  /** An upper bound for an encoded receipt with a short outcome, such as undefined or a number. */
  receiptBytes: 78,
  reservedOutcomeBytes: 10,
  /** Outcomes up to this size are always kept. Larger ones share `maxOutcomeBytes` in a room. */
  smallOutcomeBytes: 64,
  maxOutcomeBytes: 1_048_576,
  /**
   * The most delayed events with an `id` that a state update lists. Entities have the same limit.
   */
  maxShownEvents: 32,
  /**
   * Browsers get at most one state of a room in this time. Rooms need this throttle because, unlike
   * with entities, no write to a store slows down their transitions.
   */
  frameMs: 50,
  /**
   * The interval at which a watched room is polled while it is missing or finished, or while none
   * of its watchers may read it.
   */
  pollMs: 2_000,
  /**
   * The most concurrent polls of such rooms for one kind, so that watching invented keys cannot
   * crowd out calls.
   */
  maxPolls: 100,
} as const;

/** Limits of the patches that a room's owner sends. Beyond any of them, it sends whole values. */
export const ROOM_PATCHES = {
  /** A smaller context is sent whole, which is as quick as computing a patch. */
  minContextBytes: 2_000,
  /**
   * A context above this share of the limits of a message is sent whole. If it outgrows them, it
   * then fails for all subscribers alike, and not only for new ones.
   */
  messageShare: 0.9,
  /** The recent patches that a room keeps, for receivers that have skipped some states. */
  maxPatches: 64,
  /** Their total size, as a share of the context's size. Larger patches save too little. */
  patchShare: 0.5,
  /** The longest backoff, in updates, after patches have proved useless for a room. */
  maxWholeUpdates: 256,
  /** The estimated memory for the copies and patches of one kind's rooms on a node. */
  memoryBytes: 268_435_456,
  /** The estimated memory of one value of a copy, and of one kept patch besides its bytes. */
  valueBytes: 48,
  patchOverheadBytes: 256,
  /**
   * A room reserves memory for a context that is larger by this factor and by this many values, so
   * that it seldom has to measure its context.
   */
  growth: 1.25,
  spareValues: 500,
  /** The most searches for inserted or removed items in one array. */
  maxSplices: 8,
  /**
   * A comparison may find one change, and take one step of a search, for this many values of the
   * context. With more, a patch would take longer than the whole context.
   */
  valuesPerChange: 64,
  valuesPerSearchStep: 32,
  /** For those limits, this many bytes count as one further value. */
  bytesPerValue: 32,
  /**
   * This many changes are always patched. Beyond them, an array is replaced if over half of its
   * items have changed.
   */
  fewChanges: 16,
} as const;
