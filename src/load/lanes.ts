/** The lanes of the work line, in the order in which they run within a slice. */
export const LANE = {
  /** The messages that were read, and the timers and departures that must not overtake them. */
  messages: 0,
  /** Entities that have an ask to run, the effects of those asks, and the mailboxes of servers. */
  asks: 1,
  /** Other transitions of entities, so that creations and the results of steps are stored soon. */
  transitions: 2,
  /** The actions and steps of those transitions. */
  effects: 3,
} as const;

export type Lane = (typeof LANE)[keyof typeof LANE];
