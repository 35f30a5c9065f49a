/** Finds the creations that wait in the inbox, whose entities no record shows yet. */
import { fieldsOf } from '../../fields.ts';
import { LISTS } from '../../limits/durable.ts';
import type { Searches } from '../store/search.ts';
import { pause } from '../support/timers.ts';
import { type CheckedFilter, checkFilter } from './filter.ts';
import type { SearchHost } from './search-plan.ts';

/** So many of the longest keys fit into a message. */
const PAGE_MESSAGES = 200;

export interface CreationCounts {
  /** The keys that have a creation, and no unfinished entity. */
  readonly waiting: number;
  /** The keys whose creation waits behind a halted entity. */
  readonly blocked: number;
  /** True if the count has stopped at its bound, so that there may be more. */
  readonly isCapped: boolean;
}

/** Counts the creations among about `maxMessages` messages of a kind. @throws StoreError */
export async function countCreations(
  { store, clock }: SearchHost,
  kind: string,
  maxMessages = Number.POSITIVE_INFINITY,
): Promise<CreationCounts> {
  const steps = Math.min(maxMessages, LISTS.maxSortSteps);
  const counts = { waiting: 0, blocked: 0 };
  for (let [read, after] = [0, '']; read < maxMessages; read += steps) {
    const { creations = [], reached } = await store.find({ order: 'inbox', kind, after, steps });
    for (const { haltedKey, count } of creations)
      counts[haltedKey === null ? 'waiting' : 'blocked'] += count;
    if (reached === null) return { ...counts, isCapped: false };
    after = reached;
    // SQLite is synchronous. Yield, so that the entities of this node can run.
    await pause(clock, 0);
  }
  return { ...counts, isCapped: true };
}

/**
 * The creations that a `count` adds to its records. Call it before the records are counted, so that
 * a job that leaves the inbox meanwhile is not missed. The console shows them apart, and is
 * recognized by `countUpTo`.
 *
 * @throws StoreError
 */
export async function queuedCreations(host: SearchHost, kind: string, filter: CheckedFilter) {
  const { activity, fields, paths, olderThanMs, keyPrefix, notBefore, versionBelow } = filter;
  const others = [fields[0], paths, olderThanMs, keyPrefix, notBefore, versionBelow];
  if (activity !== 'queued' || [...others, filter.countUpTo].some((each) => each != null)) return 0;
  return (await countCreations(host, kind)).waiting;
}

/**
 * Lists a page of the halted entities behind which a creation waits. `args` has `keyPrefix` and
 * `after`, as in `list`. Only `next` shows the end, since a page may be empty.
 *
 * @throws InvalidEntityOptionError, StoreError
 */
export async function blockedCreations(
  host: { readonly store: Pick<Searches, 'find'>; readonly kind: { readonly name: string } },
  args: unknown,
): Promise<{ readonly keys: readonly string[]; readonly next: string | null }> {
  const { keyPrefix, after } = checkFilter('list', fieldsOf(args));
  const page = { kind: host.kind.name, keyPrefix, after, steps: PAGE_MESSAGES };
  const { creations = [], reached } = await host.store.find({ order: 'inbox', ...page });
  return { keys: creations.flatMap(({ haltedKey }) => haltedKey ?? []), next: reached };
}
