/** The limits of topics. Names and messages have the limits of groups and of other messages. */
export const TOPICS = {
  /** Messages that a starting node buffers for its subscribers. Further ones become a gap. */
  maxHeldMessages: 1_000,
  /**
   * The interval at which a publisher retries reporting a gap while the outbox for a peer is full.
   */
  retryMs: 50,
  /** The notices of lost publishers that a node keeps. Older unsent ones merge into one gap. */
  maxNotices: 256,
  /**
   * The number of lost publishers that a node remembers, so that the notices of several peers about
   * the same publisher cause at most one gap. It exceeds `maxNotices`, because a peer may send its
   * notices again.
   */
  maxLostRuns: 2_048,
  /** The minimum interval between two warnings about dropped messages. */
  warningIntervalMs: 60_000,
} as const;
