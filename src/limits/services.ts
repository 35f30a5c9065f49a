/** The defaults and limits of services. */
export const SERVICES = {
  /** The names of a service and of a method must together fit into the name of a group. */
  maxNameBytes: 100,
  /** A schema may find an issue in each of thousands of values, which would not fit in a reply. */
  maxIssues: 100,
  /** The default timeout of `waitFor`, which allows for the start of another process. */
  waitMs: 30_000,
  /** After this time `waitFor` warns, since a process that waits in silence looks stuck. */
  longWaitMs: 15_000,
  /** How long `serve` and `stop` wait for a peer's confirmation, since the peer may be frozen. */
  announceMs: 1_000,
  /** After this many failures in a row, a replica or one of its methods counts as broken. */
  maxFailures: 5,
  /** After this time, a cancelled call counts as failed if no success has taken as long. */
  earlyCancellationMs: 1_000,
  /** A call is late after this share of its timeout. */
  lateShare: 0.5,
  /**
   * After this share of its timeout, a call may overtake those of other nodes. A lower share would
   * let a read overtake writes although it could have waited for them.
   */
  urgentShare: 0.7,
  /** A caller that leaves after this share of its timeout counts as having timed out. */
  expiringShare: 0.9,
  /** How often the calls that wait for a replica check whether its node has become suspect. */
  suspicionPollMs: 100,
  /** After calls have run for this long, the node reads its sockets and sends its replies. */
  sliceMs: 10,
  /** A slice grows to this many times the pause before it, up to the two limits below. */
  slicePerPause: 20,
  /** No heartbeat leaves during a slice, so it must be short beside the heartbeat timeout. */
  maxSliceMs: 500,
  /** Once a call has started, its slice lasts for at most this share of that call's timeout. */
  maxSliceShare: 0.1,
  /** Calls that arrive within this share of their timeout are one burst, and not an overload. */
  burstShare: 0.1,
  /** The share of its timeout that a call of an overloaded method may wait. */
  overloadWaitShare: 0.05,
  /** An overload ends once no call was refused or missed for this long. */
  calmMs: 1_000,
  /** The line, and each queue of `concurrency`, holds this multiple of `maxDataQueueBytes`. */
  queuesPerLine: 2,
  /** What a waiting call counts for besides its message. */
  waitingCallBytes: 512,
  /** After this many calls in a row have outlasted their callers, `concurrency` is advised. */
  maxOverruns: 10,
  /** The delay before a skipped replica gets a call again. It is short, in case the fault was. */
  firstProbeMs: 250,
  /** The delay doubles up to this limit, which is thus how late a recovery may be noticed. */
  maxProbeMs: 5_000,
  /** The default wait for each item of a stream. A language model may think for that long. */
  itemTimeoutMs: 60_000,
  /** How far a method may run ahead of the reader of its stream, plus up to two items. */
  streamWindowBytes: 262_144,
  /** A smaller item counts as this large, so that a method runs at most 256 items ahead. */
  minItemBytes: 1_024,
  /** The streams to one node queue this much, and at most this share of `maxDataQueueBytes`. */
  roundBytes: 524_288,
  roundShare: 0.125,
  /** The share of `maxPendingAsks` that the streams from one node may take. */
  streamShare: 0.5,
  /** The following limits keep a node's diagnosis well below the default size of a message. */
  maxReportedReplicas: 200,
  maxReportedMethods: 10,
  maxReportedLength: 300,
  maxEmptyTargets: 100,
} as const;
