/** The limits of topics. Names and messages have the limits of groups and of other messages. */
export const TOPICS = {
  /** Messages that a starting node buffers for its subscribers. Further ones become a gap. */
  maxHeldMessages: 1_000,
  /** The interval at which a publisher tries to report a gap through a full outbox. */
  retryMs: 50,
  /** The minimum interval between two warnings about dropped messages. */
  warningIntervalMs: 60_000,
} as const;
