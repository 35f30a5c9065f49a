/** The bounds for moving steps that wait under `perNode` to nodes with room. */
export const STEALING = {
  /** A shorter wait is not worth a move. A node waits as long for the shards that it asks for. */
  patienceMs: 250,
  /** A full node repeats its announcement at this interval. Each is valid for two intervals. */
  announceMs: 1_000,
  /** For this long after an announcement, the balancer moves only shards without running code. */
  sparingMs: 10_000,
  /** A new shard looks idle until its stored work has been found, so it is the last to go back. */
  settlingMs: 1_000,
  /** The most shards of a kind in one transfer, during which their requests wait. */
  maxShards: 16,
  /** A node looks for movable shards among this many waiting steps of each limit. */
  maxScannedSteps: 5_000,
  /** The most backlogs that a node announces at once, and that it remembers of other nodes. */
  maxBacklogs: 256,
} as const;
