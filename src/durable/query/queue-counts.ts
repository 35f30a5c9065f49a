/** Counts a kind's unfinished work for operators, with bounded effort and without its machine. */
import type { QueueCounts } from '../../inventory/stored.ts';
import { LISTS } from '../../limits/durable.ts';
import type { Activity } from '../record/due-times.ts';
import { type Searches, whollyFinal } from '../store/search.ts';
import { countCreations } from './creations.ts';

/** No statement reads more than `maxRows` entries of an index. @throws StoreError */
export async function queueCounts(
  store: Pick<Searches, 'find' | 'finalStates'>,
  kind: string,
  maxRows: number = LISTS.maxFinished,
): Promise<Omit<QueueCounts, 'halted'>> {
  const { reached: cut, ...creations } = await countCreations(store, {
    kind,
    after: '',
    steps: maxRows,
  });
  const skippedStates = whollyFinal(await store.finalStates(kind));
  const conditions = { kind, skippedStates, skippedSorts: [], fields: [], before: null };
  const scan = { ...conditions, status: 'active', after: '', steps: maxRows, limit: null } as const;
  const count = async (activity: Activity, along: 'due' | 'states') => {
    const { totals, reached } = await store.find({ ...scan, activity, along });
    if (reached !== null) return null;
    return { count: totals.reduce((sum, group) => sum + group.count, 0), isCapped: false };
  };
  const many = { count: maxRows, isCapped: true };
  // The deadlines of retention share the range of delays, so a full range proves nothing.
  const delayed = (await count('delayed', 'due')) ?? (await count('delayed', 'states'));
  return {
    creations: { ...creations, isCapped: cut !== null },
    delayed: delayed ?? { count: 0, isCapped: true },
    queued: (await count('queued', 'due')) ?? many,
    running: (await count('running', 'due')) ?? many,
  };
}
