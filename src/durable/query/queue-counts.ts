/** Counts a kind's unfinished work for operators, with bounded effort and without its machine. */
import type { QueueCounts } from '../../inventory/stored.ts';
import { LISTS } from '../../limits/durable.ts';
import type { Activity } from '../record/due-times.ts';
import { type Searches, whollyFinal } from '../store/search.ts';
import { countCreations } from './creations.ts';

const NONE = { count: 0, isCapped: false };

/**
 * Counts a kind's waiting creations, and its queued, running and delayed entities. No statement
 * reads more than `maxRows` entries of an index. With `isIdle`, the caller knows that no entity is
 * active, so only creations are counted.
 *
 * @throws StoreError
 */
export async function queueCounts(
  store: Pick<Searches, 'find' | 'finalStates'>,
  kind: string,
  { maxRows = LISTS.maxFinished, isIdle }: { maxRows?: number; isIdle?: boolean } = {},
): Promise<Omit<QueueCounts, 'halted'>> {
  const { reached: cut, ...inbox } = await countCreations(store, {
    kind,
    after: '',
    steps: maxRows,
  });
  const creations = { ...inbox, isCapped: cut !== null };
  if (isIdle) return { creations, queued: NONE, running: NONE, delayed: NONE };
  const skippedStates = whollyFinal(await store.finalStates(kind));
  const conditions = { kind, skippedStates, skippedSorts: [], fields: [], before: null };
  const scan = { ...conditions, status: 'active', after: '', steps: maxRows, limit: null } as const;
  const count = async (activity: Activity, along: 'due' | 'states') => {
    const { totals, reached } = await store.find({ ...scan, activity, along });
    if (reached !== null) return null;
    return { count: totals.reduce((sum, group) => sum + group.count, 0), isCapped: false };
  };
  const many = { count: maxRows, isCapped: true };
  // The column `due` also holds the retention deadlines of finished entities. So if the scan of
  // that index reaches `maxRows`, there may still be few delayed entities: try the index on states.
  const delayed = (await count('delayed', 'due')) ?? (await count('delayed', 'states'));
  return {
    creations,
    delayed: delayed ?? { count: 0, isCapped: true },
    queued: (await count('queued', 'due')) ?? many,
    running: (await count('running', 'due')) ?? many,
  };
}
