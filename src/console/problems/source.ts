/**
 * The queries that the console makes to the cluster, as an interface that tests can replace by
 * fixed answers.
 */
import type { FoundRow } from '../../operations/inventory/merged-pages.ts';
import type { InstanceQuery, InventoryReader } from '../../operations/inventory/reader.ts';

export type { MachineCounts } from '../../inventory/inventory.ts';
export type { FoundRow as InstanceRow } from '../../operations/inventory/merged-pages.ts';
export type { ClusterCounts, ClusterNews, FoundView } from '../../operations/inventory/reader.ts';
export type { MachineTotal } from '../../operations/inventory/totals.ts';

export type Source = Pick<
  InventoryReader,
  'chart' | 'counts' | 'find' | 'list' | 'news' | 'show' | 'where'
>;

/** The most rows of one answer. */
export const PAGE = 200;

/** The rows of up to `maxPages` pages. */
export async function listPages(
  source: Source,
  query: Pick<InstanceQuery, 'machine' | 'state'>,
  maxPages: number,
): Promise<{ readonly rows: readonly FoundRow[]; readonly isWhole: boolean }> {
  const rows: FoundRow[] = [];
  let after: string | undefined;
  for (let pages = 0; pages < maxPages; pages += 1) {
    const page = await source.list({ ...query, limit: PAGE, after });
    rows.push(...page.rows);
    if (page.next === null) return { rows, isWhole: true };
    after = page.next;
  }
  return { rows, isWhole: false };
}
