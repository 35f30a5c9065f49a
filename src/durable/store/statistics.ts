/**
 * The store's statistics on the health of a kind. No statement reads all records at once: SQLite
 * would block the event loop for seconds, and PostgreSQL would reach its statement timeout.
 */
import { LISTS } from '../../limits/durable.ts';

/**
 * The maximum number of rows that a count reads for a final state. It is one more than the cap on
 * that count, so that the extra row shows whether the cap was exceeded.
 */
export const FINAL_ROWS = LISTS.maxFinished + 1;

/**
 * If the count of a final state exceeds `LISTS.maxFinished`, reduces it to that number and sets
 * `isCapped`.
 */
export function capped<Total extends { readonly count: number }>(total: Total) {
  if (total.count < FINAL_ROWS) return total;
  return { ...total, count: LISTS.maxFinished, isCapped: true as const };
}

/** A group of halted or unreadable entities that have the same error message, given in `halted`. */
export interface HaltedGroup {
  readonly halted: string;
  readonly isUnreadable: boolean;
  readonly count: number;
  /** A sample key: the smallest in the group, by UTF-8 bytes. */
  readonly key: string;
}

export interface TroubleQuery {
  readonly kind: string;
  /**
   * An entity's timer (a delayed event) counts as late if it was due before this wall-clock time in
   * ms.
   */
  readonly dueBefore: number;
  /** A message that entered the inbox before this wall-clock time (ms) counts as late. */
  readonly sentBefore: number;
  /**
   * Limits two results in `KindTrouble`: `groups` covers at most this many halted entities, and
   * `late` counts no higher than this.
   */
  readonly maxRows: number;
  /**
   * Maximum number of inbox messages to examine. Messages that were set aside for a halted entity
   * (see `StoreSession.park`) are examined last.
   */
  readonly maxMessages: number;
  readonly maxGroups: number;
}

export interface KindTrouble {
  /** The number of halted entities, excluding unreadable ones. */
  readonly halted: number;
  readonly unreadable: number;
  /**
   * The halted and unreadable entities, grouped by error message, largest group first. If there are
   * more than `maxRows` such entities, the groups cover those that have been in their state
   * longest.
   */
  readonly groups: readonly HaltedGroup[];
  readonly deadLetters: number;
  /**
   * The number of keys with an overdue timer or inbox message. Halted and unreadable entities
   * are excluded, as are the timers of finished entities.
   *
   * The count also includes this kind's messages that are addressed to an unknown cluster (one with
   * no shards in this store), as when a plain SQL insert misspells the cluster name. No node serves
   * such a cluster, so nothing else would report those messages.
   */
  readonly late: number;
  /**
   * The earliest time at which an overdue timer was due or an overdue message was sent; null if
   * nothing is overdue.
   */
  readonly lateSince: number | null;
}

export interface StuckQuery {
  readonly kind: string;
  readonly states: readonly string[];
  /**
   * An entity counts as stuck if it entered its current state before this wall-clock time in ms.
   */
  readonly before: number;
  /** Maximum number of entities to examine. */
  readonly maxRows: number;
}

export interface StuckCount {
  /**
   * The number of stuck entities. An entity is not counted if it is halted, unreadable or finished,
   * if it waits for a concurrency permit, or if its running work has made progress since
   * `StuckQuery.before`.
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
   * Counts a kind's halted, unreadable and overdue entities, and its dead letters. It reads only
   * the rows of those entities, pending messages, and an index of dead letters.
   */
  trouble(query: TroubleQuery): Promise<KindTrouble>;
  /** Counts stuck entities: those that have been in one of the given states for too long. */
  stays(query: StuckQuery): Promise<StuckCount>;
  /**
   * Counts the records that an older machine version wrote. No index covers versions, so each call
   * reads one page of the kind's records.
   */
  versions(query: VersionQuery): Promise<VersionPage>;
}

/**
 * The smallest value of the column `due` that is a timer's deadline. Lower values mark entities
 * with unfinished work (see `record/due-times.ts`).
 */
export const FIRST_DELAY = 2;
