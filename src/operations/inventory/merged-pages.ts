/** One page from the pages of several nodes. */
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

/** Where the next page of each node begins; null for its first. A node without a cursor is over. */
export type Cursors = ReadonlyMap<string, string | null>;

/** Undefined for the first page of all nodes. */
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
  // Equal times keep the order of their node.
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
