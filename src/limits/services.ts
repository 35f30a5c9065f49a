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
  /** A replica counts a cancelled call as failed after this time, or after half of its timeout. */
  earlyCancellationMs: 1_000,
  /** The delay before a skipped replica gets a call again. It is short, in case the fault was. */
  firstProbeMs: 250,
  /** The delay doubles up to this limit, which is thus how late a recovery may be noticed. */
  maxProbeMs: 5_000,
  /** The following limits keep a node's diagnosis well below the default size of a message. */
  maxReportedReplicas: 200,
  maxReportedMethods: 10,
  maxReportedLength: 300,
  maxEmptyTargets: 100,
} as const;
