/** The limits of the HTTP handler in `chartmesh/web`. Those of browsers are in `client/`. */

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
  /**
   * Estimated memory of the states that one caller watches. It is enough for `entitiesPerStream`
   * entities that each have a string of 160 kB.
   */
  stateBytesPerCaller: 33_554_432,
  /**
   * Estimated memory of the states that all callers together watch. An entity counts once, however
   * many watch it.
   */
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
  /**
   * A call of `caller` that takes this long shows a backlog, for as long again. It is less than the
   * 4 s after which a page sends its probe.
   */
  slowLookUpMs: 3_000,
  /**
   * The longest backlog that is reported to a page, and the longest that a call counts toward one.
   * A store that needs longer for all pages could not even keep up with the renewals of streams.
   */
  maxBacklogMs: 60_000,
  /** Validation issues of an event that are returned to its sender. */
  maxIssues: 20,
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
  /**
   * Streams keep their last `progress` only while this share of the memory limits is not exceeded,
   * so that patches do not make entities unavailable.
   */
  patchShare: 0.5,
  /**
   * Views that were sent are kept, so that the next view can be sent as a patch. They may take
   * these additional shares of the memory limits, for streams and for HTTP responses.
   */
  viewShares: { streams: 0.5, answers: 0.25 },
  /**
   * A view up to this length is sent whole in each response instead of as a patch, since it fits
   * into one packet.
   */
  wholeAnswerLength: 1_000,
  /** A patch that is longer than this share of its view counts as not worth computing. */
  maxChangeShare: 0.5,
  /** After this many such oversized patches in a row, a browser gets whole views for a while. */
  wastedChanges: 4,
  /** The most whole views that a browser then gets before a patch is tried again. */
  maxWholeViews: 32,
  /** Random bytes in the tag of an answer: enough that the tags of two processes never collide. */
  tagBytes: 12,
  /** Deeper parts of a view are left to `JSON.stringify`, which detects cycles. */
  treeDepth: 64,
  /**
   * A string of at least this length that several views share is counted only once against the
   * memory limits. Tracking it costs about 200 bytes.
   */
  sharedStringLength: 256,
  /**
   * The patch of an array or object with fewer items than this is not cached, because computing it
   * again is quicker.
   */
  cachedParts: 8,
  /**
   * The most searches for a splice (inserted or removed items) in one array or object. This bounds
   * their time, and the depth of a patch.
   */
  maxSplices: 16,
  /** A shorter part of a shared field is compared by its content, which is as quick. */
  derivedLength: 1_000,
  /** How far one such search looks for items that have shifted. */
  maxShift: 64,
  /**
   * How long an event stream waits for its first item before it sends its status. A refusal arrives
   * sooner, and a client should not wait for the headers while a model thinks.
   */
  firstEventMs: 1_000,
  /** `toNode` closes a socket that stays full for this long. */
  stalledMs: 30_000,
  /** Chunk size of `toNode`. A full socket must accept at least one chunk within `stalledMs`. */
  writeBytes: 65_536,
} as const;
