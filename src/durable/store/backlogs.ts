/** The queries that show what waits in the inbox for the keys of a queue. */

/**
 * Begins the `print` of an item's receipt. A duplicate is recognized only when its turn comes, so
 * `clean` keeps such a receipt for another `KEEP_RECEIPT_MS` while its key has an older row.
 */
export const ITEM_PRINT = 'item ';
export const KEEP_RECEIPT_MS = 86_400_000;

export interface BacklogQuery {
  readonly kind: string;
  /** The first key that the page may have. Keys are ordered by their UTF-8 bytes. */
  readonly from: string;
  readonly maxKeys: number;
  /**
   * A key's rows are counted up to this number. The page also ends with the key at which the sum of
   * its counts reaches this number, so that no statement reads a whole inbox.
   */
  readonly maxRows: number;
}

export interface StoredBacklog {
  readonly key: string;
  readonly count: number;
  /** When the key's first row was inserted, in ms since 1970. */
  readonly oldestAt: number;
  readonly newestId: number;
}

export interface ItemQuery {
  readonly kind: string;
  readonly key: string;
  readonly afterId: number;
  readonly limit: number;
}

/** The smallest key that sorts after this one. A key contains no NUL. */
export const keyAfter = (key: string): string => `${key}\u0001`;

/** Builds a page of `backlogs`. `seek` returns the first backlog whose key is not below `from`. */
export function walkBacklogs(
  { from, maxKeys, maxRows }: BacklogQuery,
  seek: (from: string) => StoredBacklog | undefined,
): readonly StoredBacklog[] {
  const page: StoredBacklog[] = [];
  for (let [next, total] = [from, 0]; page.length < maxKeys && total < maxRows;) {
    const found = seek(next);
    if (found === undefined) break;
    page.push(found);
    [next, total] = [keyAfter(found.key), total + found.count];
  }
  return page;
}
