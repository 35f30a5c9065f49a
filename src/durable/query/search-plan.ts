/**
 * Runs a search by trying each usable database index in turn. The database's planner cannot pick
 * the best index, because it cannot tell whether a state or value is rare. Each try scans a limited
 * number of rows, and that limit grows with each round until one scan completes. The total cost is
 * a small multiple of the cost of using only the best index.
 */
import { LISTS } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import type { Conditions, Found, IndexName, Searches } from '../store/search.ts';
import { isWhole } from '../store/search-sql.ts';

export interface SearchHost {
  readonly store: Pick<Searches, 'find'>;
  readonly clock: Clock;
}

interface SearchOptions {
  readonly descending?: boolean;
  /** Called with the totals so far. If it returns true, the count ends early. */
  readonly isEnough?: ((totals: Found['totals']) => boolean) | undefined;
}

/**
 * Runs a search, in one of two modes. With a `limit`, it finds up to that many matching keys after
 * the key `first`. With null, it counts the matching entities by state.
 *
 * An entity that changes during the search appears at most once, because each SQL statement
 * continues at the key where the previous one stopped.
 *
 * @throws StoreError
 */
export async function search(
  { store, clock }: SearchHost,
  conditions: Conditions,
  first: string,
  limit: number | null,
  { descending = false, isEnough }: SearchOptions = {},
): Promise<Omit<Found, 'reached'>> {
  const keys: Found['keys'][number][] = [];
  const totals: Found['totals'][number][] = [];
  let after = first;
  // Without further conditions nearly each entry matches, so a short page needs a short scan.
  const needed = limit !== null && conditions.isUngrouped ? 2 * limit : LISTS.firstSteps;
  for (let budget = Math.min(needed, LISTS.firstSteps); ; budget *= LISTS.growth) {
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
      const isDone = keys.length === limit || isEnough?.(totals);
      if (found.reached === null || isDone) return { keys, totals };
      after = found.reached;
    }
    // SQLite is synchronous. Yield, so that the entities of this node can run.
    await pause(clock, 0);
  }
}

function indexesFor(conditions: Conditions): readonly IndexName[] {
  const { fields, skippedStates, before, notBefore, status, keyPrefix } = conditions;
  const indexes: IndexName[] = [...fields];
  if (conditions.activity) indexes.push('due');
  if (status === 'halted') indexes.push('halted');
  if (skippedStates.length > 0 || before !== null || notBefore !== undefined)
    indexes.push('states');
  // Skip the index of all keys if the filter has a `where` (`fields`). The index on a `where` field
  // also returns its entities in key order, and has fewer rows to scan, so it is always faster.
  if (fields.length > 0) return indexes;
  // With a key prefix, try the index on keys first, since it is the only one whose scan the prefix
  // narrows.
  return keyPrefix ? ['keys', ...indexes] : [...indexes, 'keys'];
}
