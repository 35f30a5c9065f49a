/** Merges the pages of instances that several nodes return into one page. */
import type { InstanceRow } from '../../inventory/instances.ts';
import { parseCursor } from '../cursor.ts';

export type FoundRow = InstanceRow & { readonly machine: string };

export interface InstancePage {
  readonly rows: readonly FoundRow[];
  /** `after` of the next page; null after the last one. */
  readonly next: string | null;
}

export interface NodePage {
  readonly node: string;
  readonly rows: readonly (readonly [row: FoundRow, cursor: string])[];
  readonly next: string | null;
}

/**
 * The cursor of each node's next page, or null for its first page. A node that is missing from the
 * map has no more pages.
 */
export type Cursors = ReadonlyMap<string, string | null>;

/**
 * Parses the combined cursor. Returns undefined for the first page, when every node starts at its
 * beginning.
 */
export function readCursors(after: string | undefined): Cursors | undefined {
  if (after === undefined) return undefined;
  return new Map(parseCursor<[string, string | null][]>(after, (all) => all.every(Array.isArray)));
}

export function onePage(
  pages: readonly NodePage[],
  before: Cursors | undefined,
  limit: number,
): InstancePage {
  const all = pages.flatMap(({ node, rows }) =>
    rows.map(([row, cursor]) => ({ node, row, cursor })),
  );
  // The sort is stable, so rows with equal times stay in the order in which their node returned
  // them.
  const page = all.toSorted((a, b) => a.row.since - b.row.since).slice(0, limit);
  const cursors = pages.flatMap(({ node, rows, next }) => {
    const taken = page.filter((each) => each.node === node);
    const isWhole = taken.length === rows.length;
    if (isWhole) return next === null ? [] : [[node, next]];
    return [[node, taken.at(-1)?.cursor ?? before?.get(node) ?? null]];
  });
  const rows = page.map(({ row }) => row);
  return { rows, next: cursors.length > 0 ? JSON.stringify(cursors) : null };
}
