/** The store operation behind `backfill`. */

/**
 * The progress of a feed's backfill is stored as a receipt. This string is both its id and its
 * entity key, and its kind is the feed's queue name. So the ordinary `read` returns the progress,
 * and `clean` removes it once it has expired.
 */
export const BACKFILL = 'backfill';

export interface BackfillRecord {
  readonly key: string;
  /** Null for the row of a deleted entity. Such rows count towards a page, to bound its cost. */
  readonly body: Uint8Array | null;
}

export interface BackfillEntry {
  readonly key: string;
  readonly shard: number;
  readonly body: Uint8Array;
}

export interface BackfillPage {
  readonly kind: string;
  /** Names the kind and the feed (see `feedKindOf`). */
  readonly queue: string;
  /**
   * The field `print` of the progress that the caller has read, which serves as a compare-and-swap
   * tag. Null if no progress was stored.
   */
  readonly was: string | null;
  /** The page starts after this key. It ends at `limit` rows, or at `BACKFILLS.pageBytes`. */
  readonly after: string;
  readonly limit: number;
  /**
   * Builds the feed's entries and the new progress. It must not throw or have effects, since it
   * runs within a transaction that may be repeated.
   */
  fill(records: readonly BackfillRecord[]): {
    readonly entries: readonly BackfillEntry[];
    readonly progress: {
      readonly print: string;
      readonly until: number;
      readonly answer: Uint8Array;
    };
  };
}

export interface BackfillSession {
  /**
   * Reads a page of a kind's records in key order, and stores the feed entries that `fill` builds
   * from them. Returns false, and stores nothing, if another call has changed the progress, or if
   * `chartmesh move` has marked the kind. Without that second check, a process that was paused
   * during a move could skip the records that have left this store.
   *
   * No write of these entities commits between the read and the insert, so each entry is ordered
   * with the other entries of its entity. The records and their tags stay unchanged, because an
   * owner that found a new tag would reload its entity and restart the steps.
   */
  backfill(page: BackfillPage): Promise<boolean>;
}
