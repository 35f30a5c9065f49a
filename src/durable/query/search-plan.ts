/**
 * Chooses the database index for a search. The database's planner cannot tell from its statistics
 * whether a state or value is rare. So each usable index is tried with a limit on the rows to scan,
 * and that limit grows until one scan completes. This costs a small multiple of what the best index
 * alone would.
 */
import { LISTS } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import type { Conditions, Found, IndexName, Searches } from '../store/search.ts';
import { isWhole } from '../store/search-sql.ts';
import { pause } from '../support/timers.ts';

/**
 * Finds up to `limit` matching keys that follow the key `first`. If `limit` is null, it counts the
 * matching entities by state instead. Each statement continues where the previous one stopped, so
 * an entity that changes during the search appears at most once.
 *
 * @throws StoreError
 */
export async function search(
  { store, clock }: { readonly store: Pick<Searches, 'find'>; readonly clock: Clock },
  conditions: Conditions,
  first: string,
  limit: number | null,
  descending = false,
): Promise<Omit<Found, 'reached'>> {
  const keys: Found['keys'][number][] = [];
  const totals: Found['totals'][number][] = [];
  let after = first;
  for (let budget: number = LISTS.firstSteps; ; budget *= LISTS.growth) {
    for (const along of indexesFor(conditions)) {
      if (isWhole(along) && budget > LISTS.maxSorted) continue;
      const steps = isWhole(along) ? budget : Math.min(budget, LISTS.maxSteps);
      const left = limit === null ? null : limit - keys.length;
      const found = await store.find({
        ...conditions,
        along,
        descending,
        after,
        steps,
        limit: left,
      });
      keys.push(...found.keys);
      for (const total of found.totals) totals.push(total);
      if (found.reached === null || keys.length === limit) return { keys, totals };
      after = found.reached;
    }
    // SQLite is synchronous. Yield, so that the entities of this node can run.
    await pause(clock, 0);
  }
}

function indexesFor({ fields, skippedStates, before, status }: Conditions): readonly IndexName[] {
  const indexes: IndexName[] = [...fields];
  if (status === 'halted') indexes.push('halted');
  if (skippedStates.length > 0 || before !== null) indexes.push('states');
  // The index of all keys is a candidate only if the filter has no `where`. The index for a `where`
  // value is also ordered by key, and has fewer rows, so it is always faster.
  if (fields.length === 0) indexes.push('keys');
  return indexes;
}
