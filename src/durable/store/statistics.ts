/**
 * The store's statistics on the health of a kind. No statement reads all records at once: SQLite
 * would block the event loop for seconds, and PostgreSQL would reach its statement timeout.
 */

/** Halted or unreadable entities that have the same error message. */
export interface HaltedGroup {
  readonly halted: string;
  readonly isUnreadable: boolean;
  readonly count: number;
  /** A sample key: the smallest in the group, by UTF-8 bytes. */
  readonly key: string;
}

export interface TroubleQuery {
  readonly kind: string;
  /** A delay that was due before this wall-clock time (ms) counts as late. */
  readonly dueBefore: number;
  /** A message that entered the inbox before this wall-clock time (ms) counts as late. */
  readonly sentBefore: number;
  /** Caps the number of entities that `groups` covers, and the count in `late`. */
  readonly maxRows: number;
  /** Maximum number of messages to examine. Parked messages are examined last. */
  readonly maxMessages: number;
  readonly maxGroups: number;
}

export interface KindTrouble {
  /** The number of halted entities, excluding unreadable ones. */
  readonly halted: number;
  readonly unreadable: number;
  /** The groups, largest first. They cover the entities that have been in their state longest. */
  readonly groups: readonly HaltedGroup[];
  readonly deadLetters: number;
  /**
   * The number of keys with a late delay or message. Halted and unreadable entities are excluded,
   * as are the delays of finished entities. The count includes this kind's messages that plain SQL
   * addressed to a cluster without shards in this store, because no other count would show them.
   */
  readonly late: number;
  /**
   * The earliest time at which a late delay was due or a late message sent; null if none is late.
   */
  readonly lateSince: number | null;
}

export interface StuckQuery {
  readonly kind: string;
  readonly states: readonly string[];
  /** Only entities that entered their state before this wall-clock time in ms. */
  readonly before: number;
  /** Excludes entities that are due after this wall-clock time in ms; null excludes none. */
  readonly plannedAfter: number | null;
  /** Maximum number of entities to examine. */
  readonly maxRows: number;
}

export interface StuckCount {
  /**
   * The number of matching entities. It excludes those that are halted, unreadable, finished or
   * waiting for a permit, and those whose running work has made progress since `before`.
   */
  readonly count: number;
  /** True if the query stopped at `maxRows`, so `count` may be too low. */
  readonly isCut: boolean;
}

export interface VersionQuery {
  readonly kind: string;
  readonly version: number;
  /** The cursor: `next` of the previous page, or an empty string for the first page. */
  readonly after: string;
  readonly maxRows: number;
}

export interface VersionPage {
  /** The number of records in this page whose version is lower than the requested one. */
  readonly older: number;
  /** The cursor for the next page; null on the last page. */
  readonly next: string | null;
}

export interface Statistics {
  /**
   * Counts the problems of a kind. It reads only the rows of affected entities, pending messages,
   * and an index of dead letters.
   */
  trouble(query: TroubleQuery): Promise<KindTrouble>;
  /** Counts stuck entities: those that have been in one of the given states for too long. */
  stays(query: StuckQuery): Promise<StuckCount>;
  /** Counts records of older versions. No index covers versions, so this pages through the kind. */
  versions(query: VersionQuery): Promise<VersionPage>;
}

/**
 * The smallest `due` that is the time of a delay. Lower values mark records with unfinished work.
 */
export const FIRST_DELAY = 2;
