/** The defaults and limits of steps, and of the permits that `limit()` gives them. */

/** Defaults and limits of `step` and `cron` in `chartmesh/machine`. */
export const STEPS = {
  /** Default retries. With the backoff below, a step outlasts an outage of about twelve minutes. */
  retries: 10,
  minDelayMs: 1_000,
  /** Backoff cap: each step retries within five minutes after a service recovers. */
  maxDelayMs: 300_000,
  /** Default attempt timeout. Longer than that of most services, whose own errors say more. */
  timeoutMs: 60_000,
  /** A call can succeed for this long after the default timeout, and keeps its entity loaded. */
  lateMs: 3_600_000,
  /** A call that takes this much longer than a late success of its step is taken to be hung. */
  slowMarginMs: 600_000,
  /** Progress is stored at most this often, since each report writes the whole record. */
  reportMs: 1_000,
  /** Size of one progress report. It must leave room in the record for the rest of the state. */
  progressLimits: { maxBytes: 1_048_576, maxValues: 262_144 },
  /** The total size of the outputs that a halt keeps. Each is limited like a progress report. */
  maxKeptOutputBytes: 4_194_304,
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
  /**
   * A checkpoint excuses an attempt only up to this attempt number, so that a step whose reports
   * change without real progress, as with a timestamp, still gives up.
   */
  maxExcusedAttempts: 1_000,
  /** A node warns after this many failures in a row that have each counted as progress. */
  excusedBeforeWarning: 20,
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
  /** A node that has missed two heartbeats gets no more permits. */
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
  /** The most windows in the option `rate`. Each adds its own steps to the ledger. */
  maxWindows: 5,
  /** The longest window of `groupRate`, and the most groups whose starts the ledger records. */
  maxGroupWindowMs: 10_000,
  maxRatedGroups: 256,
  maxPriority: 9,
  /**
   * A longer pause after a `retryAfterMs` is reported as a problem, since it may come from a date
   * that was taken for a duration. It is not shortened: a daily quota can really ask for hours.
   */
  longRetryAfterMs: 900_000,
  /** How often `pause` or `resume` may lose the compare-and-swap before the call is retried. */
  maxPauseConflicts: 20,
  /** The most permits of a node whose attempts have yet to start. Each loads an entity. */
  maxUnstarted: 256,
  /** How long a node may reuse permits without a read. Other nodes and `pause` wait for that. */
  turnMs: 250,
  /**
   * A node has a backlog if more than this many times `concurrency` steps wait on it. A steady
   * service reaches a smaller number whenever long attempts of other nodes hold the permits.
   */
  backlogRounds: 4,
  /** A node whose permits are all this old competes for more, whatever its share. */
  stalledMs: 1_500,
  /** At least this many entities at the head of a queue are loaded ahead, in shared reads. */
  loadedAhead: 64,
  /** An entity sleeps at once behind this many steps. A shorter queue is not worth the reloads. */
  farBehind: 2_000,
  /** A node reports this many of its waiting groups, which bounds the size of the ledger. */
  maxWantedGroups: 64,
  /** The length of a group's name, which the ledger contains. */
  maxGroupLength: 200,
  /** An entity with more queued steps stays loaded, since each permit would restore all of them. */
  maxSleepingSteps: 8,
  /** The most chosen limits that are listed for a kind. A list reads one row for each. */
  maxListedLimits: 200,
  /** A node stores again that a limit is in use after this time. */
  renewChoiceMs: 86_400_000,
  /** A chosen limit stays listed for 30 days. Its stored time may be a day before its last use. */
  keepChoiceMs: 31 * 86_400_000,
  /** A node drops its idle limits from memory once it has this many. */
  maxIdleLimits: 256,
  /** In plain XState, a step remembers this many of the limits that it has chosen. */
  maxPlainLimits: 10_000,
} as const;
