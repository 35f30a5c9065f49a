/** Counts the unfinished work of a kind for operators, with bounded effort and without its machine. */
import type { Activity } from '../record/due-times.ts';
import { type Searches, whollyFinal } from '../store/search.ts';
import { type CreationCounts, countCreations } from './creations.ts';
import type { SearchHost } from './search-plan.ts';

export interface BoundedCount {
  readonly count: number;
  /** True if `count` is only a lower bound. A capped 0 means that the number is unknown. */
  readonly isCapped: boolean;
}

export interface QueueCounts extends Readonly<Record<Activity, BoundedCount>> {
  readonly creations: CreationCounts;
}

/** No statement reads more than `maxRows` entries of an index. @throws StoreError */
export async function queueCounts(
  host: SearchHost & { readonly store: Pick<Searches, 'finalStates'> },
  kind: string,
  maxRows: number,
): Promise<QueueCounts> {
  const creations = await countCreations(host, kind, maxRows);
  const skippedStates = whollyFinal(await host.store.finalStates(kind));
  const conditions = { kind, skippedStates, skippedSorts: [], fields: [], before: null };
  const scan = { ...conditions, status: 'active', after: '', steps: maxRows, limit: null } as const;
  const count = async (activity: Activity, along: 'due' | 'states') => {
    const { totals, reached } = await host.store.find({ ...scan, activity, along });
    if (reached !== null) return null;
    return { count: totals.reduce((sum, group) => sum + group.count, 0), isCapped: false };
  };
  const many = { count: maxRows, isCapped: true };
  // The deadlines of retention share the range of delays, so a full range proves nothing.
  const delayed = (await count('delayed', 'due')) ?? (await count('delayed', 'states'));
  return {
    creations,
    delayed: delayed ?? { count: 0, isCapped: true },
    queued: (await count('queued', 'due')) ?? many,
    running: (await count('running', 'due')) ?? many,
  };
}
