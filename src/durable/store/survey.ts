/**
 * What a store tells about the trouble of a kind. No statement reads all records at once: SQLite
 * would stop the event loop for seconds, and PostgreSQL would reach its time limit.
 */

/** Entities that stand still with the same text. */
export interface StoppedGroup {
  readonly halted: string;
  readonly isUnreadable: boolean;
  readonly count: number;
  /** The first of their keys, by its bytes. */
  readonly key: string;
}

export interface TroubleQuery {
  readonly kind: string;
  /** Wall time in ms: a delay that was due earlier is late. */
  readonly dueBefore: number;
  /** Wall time in ms: a message that has waited in the inbox since an earlier time is late. */
  readonly sentBefore: number;
  /** `groups` covers at most so many entities, and `late` counts no further. */
  readonly maxRows: number;
  /** At most so many messages are looked at, the parked ones last. */
  readonly maxMessages: number;
  readonly maxGroups: number;
}

export interface KindTrouble {
  /** Without the unreadable ones. */
  readonly halted: number;
  readonly unreadable: number;
  /** The largest first. They cover the entities that are longest in their state. */
  readonly groups: readonly StoppedGroup[];
  readonly deadLetters: number;
  /**
   * Keys with a late delay or message, apart from entities that stand still, and from the delays of
   * those that are done. Plain SQL may name a cluster that has never had a shard in the store. No
   * other count has such a message, so it counts for each cluster with its kind.
   */
  readonly late: number;
  /** The earliest time at which one of these was due or sent; null without any. */
  readonly lateSince: number | null;
}

export interface StayQuery {
  readonly kind: string;
  readonly states: readonly string[];
  /** Wall time in ms: only entities with an earlier start of their state. */
  readonly before: number;
  /** Entities that are due after this wall time do not count. Null: they do. */
  readonly plannedAfter: number | null;
  /** At most so many entities are looked at. */
  readonly maxRows: number;
}

export interface Stays {
  /** Without the entities that stand still or are done. */
  readonly count: number;
  /** The query has reached `maxRows`. */
  readonly isCut: boolean;
}

export interface VersionQuery {
  readonly kind: string;
  readonly version: number;
  /** `next` of the page before; empty for the first page. */
  readonly after: string;
  readonly maxRows: number;
}

export interface VersionPage {
  /** The records of the page with a lower version. */
  readonly older: number;
  /** Null on the last page. */
  readonly next: string | null;
}

export interface Survey {
  /** Reads only the rows of entities in trouble, waiting messages, and an index of dead letters. */
  trouble(query: TroubleQuery): Promise<KindTrouble>;
  /** Counts the entities that have been in these states for long. */
  stays(query: StayQuery): Promise<Stays>;
  /** Versions have no index, so their count takes the whole kind, page by page. */
  versions(query: VersionQuery): Promise<VersionPage>;
}

/** The `due` of a record with unfinished work is no time of a delay, and lies below this one. */
export const FIRST_DELAY = 2;
