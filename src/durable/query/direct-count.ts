/** Runs `count` without the kind's machine, so `in` takes the stored names of states. */
import { queuedCreations } from './creations.ts';
import type { CheckedFilter } from './filter.ts';
import { type ListHost, signaturesOf } from './listing.ts';
import { search } from './search-plan.ts';
import { Selection } from './selection.ts';

/**
 * Counts the matching entities. Returns null if that needs the kind's machine: a stored state name
 * is truncated, or a record of storage format 1 lacks its status.
 *
 * @throws StoreError
 */
export async function countDirectly(
  host: Pick<ListHost, 'store' | 'clock'>,
  name: string,
  filter: CheckedFilter,
): Promise<number | null> {
  const { paths: wanted, status } = filter;
  const selection = new Selection(
    { name, version: 1, migrations: {}, machine: null },
    {
      ...filter,
      isWanted: wanted && (({ paths }) => wanted.some((path) => paths.includes(path))),
      ifUntraceable: 'load',
    },
  );
  const creations = await queuedCreations(host, name, filter);
  const now = host.clock.wallNow();
  const conditions = await selection.conditions(host.store, signaturesOf(host, name), now);
  // Clear `skippedSorts`, so that no group of records is skipped. Without the machine, that list
  // relies on a guess of which states are final.
  const { totals } = await search(host, { ...conditions, skippedSorts: [] }, '', null);
  const needsStatus = status === 'active' || status === 'done';
  if (totals.some((group) => selection.doubts(group) || (group.isOld && needsStatus))) return null;
  return totals.reduce((sum, group) => sum + (selection.takes(group) ? group.count : 0), creations);
}
