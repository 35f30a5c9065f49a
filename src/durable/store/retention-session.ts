/**
 * The store operations for each kind's retention settings: how long its finished entities and its
 * history are kept. The settings are a row of `chartmesh_history` whose `kind` is `/`. That row's
 * column `at` holds its compare-and-swap tag.
 */
import type { Served } from './served.ts';

export const RETENTION_PREFIX = 'retention/';

export interface RetentionRow {
  readonly kind: string;
  /** The compare-and-swap tag, which counts the writes. It is 0 if the kind has no row. */
  readonly tag: number;
  /** JSON, or null if the kind has no row. */
  readonly body: string | null;
  /** How long `clean` keeps the kind's history, in ms. Null if none is set. */
  readonly historyMs: number | null;
  /** The time of the oldest history entry, in milliseconds since 1970. Null if there is none. */
  readonly oldestEntryAt: number | null;
}

export interface StoredLease {
  /** The id of the lease. */
  readonly life: number;
  /** The renewal count. */
  readonly beat: number;
  readonly serves: readonly Served[];
  readonly hasEnded: boolean;
}

export interface StoredRetentions {
  /** The store's wall-clock time during the statement, rounded down to whole ms. */
  readonly now: number;
  /** One row for each requested kind. */
  readonly rows: readonly RetentionRow[];
  /** The active leases, and the ended ones that `join` has not deleted yet. */
  readonly leases: readonly StoredLease[];
}

export interface RetentionSwap extends Pick<RetentionRow, 'kind' | 'historyMs'> {
  /** The tag that the row must still have. The new tag is one higher. */
  readonly was: number;
  readonly body: string;
}

/** Receives the number of rows that `clean` has deleted of a kind's history or dead letters. */
export type CleanTally = (kind: string, data: 'history' | 'deadLetters', count: number) => void;

/** For each kind whose dead letters expire, the time before which `clean` deletes them. */
export type DeadLetterCutoffs = readonly (readonly [kind: string, before: number])[];

export interface RetentionSession {
  readRetention(kinds: readonly string[]): Promise<StoredRetentions>;
  /**
   * Replaces the kind's row if it still has the tag `was`, and returns whether it did. Unless
   * `historyMs` is null, the same transaction also sets the retention that `clean` applies to the
   * history, even while no node serves the kind.
   */
  swapRetention(swap: RetentionSwap): Promise<boolean>;
}
