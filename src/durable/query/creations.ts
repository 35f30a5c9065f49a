/**
 * Finds the requests to create an entity that still wait in the inbox. These entities have no
 * record yet, so a search of the records would miss them.
 */
import { LISTS } from '../../limits/durable.ts';
import { pause } from '../../support/timers.ts';
import type { InboxSearch, Searches } from '../store/search.ts';
import { type CheckedFilter, checkFilter } from './filter.ts';
import type { SearchHost } from './search-plan.ts';

/**
 * The number of inbox rows in one page. This many keys of the maximum length fit into one message
 * between nodes.
 */
const PAGE_MESSAGES = 200;

/** Counts the creations in one page of a kind's inbox. @throws StoreError */
export async function countCreations(
  store: Pick<Searches, 'find'>,
  page: Omit<InboxSearch, 'order'>,
) {
  const { creations = [], reached } = await store.find({ order: 'inbox', ...page });
  const counts = { waiting: 0, blocked: 0 };
  for (const { haltedKey, count } of creations)
    counts[haltedKey === null ? 'waiting' : 'blocked'] += count;
  return { ...counts, reached };
}

/**
 * Counts the creations that wait in the inbox, which `count({ status: 'queued' })` adds to the
 * number of records. Call it before the records are counted, so that a job that leaves the inbox
 * meanwhile is not missed. It returns 0 for the web console, which shows creations separately, and
 * whose filters are recognized by their option `countUpTo`.
 *
 * @throws StoreError
 */
export async function queuedCreations(host: SearchHost, kind: string, filter: CheckedFilter) {
  const { activity, fields, paths, olderThanMs, keyPrefix, notBefore, versionBelow } = filter;
  const others = [fields[0], paths, olderThanMs, keyPrefix, notBefore, versionBelow];
  if (activity !== 'queued' || [...others, filter.countUpTo].some((each) => each != null)) return 0;
  for (let [sum, after] = [0, '']; ;) {
    const { waiting, reached } = await countCreations(host.store, {
      kind,
      after,
      steps: LISTS.maxSortSteps,
    });
    sum += waiting;
    if (reached === null) return sum;
    after = reached;
    // SQLite is synchronous. Yield, so that the entities of this node can run.
    await pause(host.clock, 0);
  }
}

/**
 * Lists a page of the keys of halted entities for which a creation is blocked in the inbox. `args`
 * has `keyPrefix` and `after`, as in `list`. Only `next` shows the end, since a page may be empty.
 *
 * @throws InvalidEntityOptionError, StoreError
 */
export async function blockedCreations(
  host: { readonly store: Pick<Searches, 'find'>; readonly kind: { readonly name: string } },
  args: unknown,
): Promise<{ readonly keys: readonly string[]; readonly next: string | null }> {
  const { keyPrefix, after } = checkFilter('list', args);
  const page = { kind: host.kind.name, keyPrefix, after, steps: PAGE_MESSAGES };
  const { creations = [], reached } = await host.store.find({ order: 'inbox', ...page });
  return { keys: creations.flatMap(({ haltedKey }) => haltedKey ?? []), next: reached };
}
