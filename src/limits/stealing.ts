/**
 * The limits of work stealing. A node whose steps wait under a `perNode` limit announces its
 * backlog, and nodes with free capacity take over some of its shards.
 */
export const STEALING = {
  /**
   * A node announces a backlog only after this time, since a shorter wait is not worth moving
   * shards. A node that has asked for shards also waits this long before it asks again.
   */
  patienceMs: 250,
  /**
   * A node with a backlog repeats its announcement at this interval. Each announcement is valid for
   * two intervals.
   */
  announceMs: 1_000,
  /** For this long after an announcement, the balancer moves only shards without running code. */
  sparingMs: 10_000,
  /**
   * A shard that a node has owned for less than this time is the last to be moved again, because it
   * looks idle until its stored work has been found.
   */
  settlingMs: 1_000,
  /** The most shards of a kind in one transfer, during which their requests wait. */
  maxShards: 16,
  /** A node looks for movable shards among this many waiting steps of each limit. */
  maxScannedSteps: 5_000,
  /** The most backlogs that a node announces at once, and that it remembers of other nodes. */
  maxBacklogs: 256,
} as const;
