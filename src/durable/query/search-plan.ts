/**
 * Chooses the indexes for a search. Statistics cannot tell whether a state or a value is rare, so
 * the indexes take turns, with more steps in each round, until one of them comes to its end. That
 * costs a small multiple of the best choice.
 */
import { LISTS } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import type { Conditions, Found, IndexName, Searches } from '../store/search.ts';
import { isWhole } from '../store/search-sql.ts';
import { pause } from '../support/timers.ts';

/**
 * Each key is covered by one statement, so an entity that changes meanwhile comes at most once.
 * Without a `limit`, the result has totals in place of keys.
 *
 * @throws StoreError
 */
export async function search(
  { store, clock }: { readonly store: Pick<Searches, 'find'>; readonly clock: Clock },
  conditions: Conditions,
  first: string,
  limit: number | null,
): Promise<Omit<Found, 'reached'>> {
  const keys: Found['keys'][number][] = [];
  const totals: Found['totals'][number][] = [];
  let after = first;
  for (let most: number = LISTS.firstSteps; ; most *= LISTS.growth) {
    for (const along of indexesFor(conditions)) {
      if (isWhole(along) && most > LISTS.maxSorted) continue;
      const steps = isWhole(along) ? most : Math.min(most, LISTS.maxSteps);
      const left = limit === null ? null : limit - keys.length;
      const found = await store.find({ ...conditions, along, after, steps, limit: left });
      keys.push(...found.keys);
      for (const total of found.totals) totals.push(total);
      if (found.reached === null || keys.length === limit) return { keys, totals };
      after = found.reached;
    }
    // SQLite answers at once, and the entities of this node want their turn.
    await pause(clock, 0);
  }
}

function indexesFor({ fields, skippedStates, before, status }: Conditions): readonly IndexName[] {
  const indexes: IndexName[] = [...fields];
  if (status === 'halted') indexes.push('halted');
  if (skippedStates.length > 0 || before !== null) indexes.push('states');
  // A field leads to fewer rows in the same order.
  if (fields.length === 0) indexes.push('keys');
  return indexes;
}
