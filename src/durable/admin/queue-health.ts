/** Finds the keys of a queue that need an operator. A long backlog alone is not a problem. */
import { fieldsOf } from '../../fields.ts';
import type { BlockedKeys } from '../../inventory/stored.ts';
import { DURABLE } from '../../limits/durable.ts';
import { readOf } from '../entity/kind/read-of.ts';
import { type ListHost, listEntities } from '../query/listing.ts';
import { keyAfter, type StoredBacklog } from '../store/backlogs.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { KindTrouble, TroubleQuery } from '../store/statistics.ts';

/** Each page of a scan may count 200,000 items, which takes up to 0.1 s. */
const MAX_PAGES = 10;
/** The search for late keys reads the record of each, so it examines only this many. */
const MAX_EXAMINED = 1_000;
/** The number of blocked keys that are named with their errors. */
const MAX_NAMED = 5;

export type ReadBacklogs = (from: string, limit: number) => Promise<readonly StoredBacklog[]>;

/** Reads the backlogs in the order of their keys, until it has about `maxKeys`. */
export async function scanBacklogs(read: ReadBacklogs, maxKeys = Number.POSITIVE_INFINITY) {
  const backlogs: StoredBacklog[] = [];
  for (let pages = 0; pages <= MAX_PAGES; pages += 1) {
    const last = backlogs.at(-1);
    const isLast = pages === MAX_PAGES || backlogs.length >= maxKeys;
    const page = await read(last ? keyAfter(last.key) : '', isLast ? 1 : DURABLE.maxLetters);
    if (page.length === 0) return { backlogs, isComplete: true };
    if (isLast) break;
    backlogs.push(...page);
  }
  return { backlogs, isComplete: false };
}

export type QueueHealthStore = Pick<StoreSession, 'trouble' | 'backlogs' | 'items' | 'read'>;

/** Like `store.trouble`, but an old item is late only if no worker has taken up its key. */
export async function queueTrouble(
  store: QueueHealthStore,
  query: TroubleQuery,
  marginMs: number,
): Promise<KindTrouble> {
  const plain = await store.trouble(query);
  if (plain.late === 0) return plain;
  const { kind, sentBefore } = query;
  const { backlogs, isComplete } = await scanBacklogs(
    (from, maxKeys) => store.backlogs({ kind, from, maxKeys, maxRows: query.maxRows }),
    MAX_EXAMINED,
  );
  const old = backlogs.filter(({ oldestAt }) => oldestAt < sentBefore);
  const waits = old.map(async ({ key }) => {
    const { body, columns } = await store.read(readOf(kind, key));
    if (body && columns) {
      const isResting = columns.state === 'idle' || columns.status === 'done';
      if (!isResting || columns.halted !== null || columns.since >= sentBefore) return [];
    }
    // The key may have finished its items since the scan.
    const [first] = await store.items({ kind, key, afterId: 0, limit: 1 });
    return first && first.at < sentBefore ? first.at : [];
  });
  const times = (await Promise.all(waits)).flat();
  // A row that is much older than all backlogs names a wrong cluster, and is still reported.
  const oldest = Math.min(sentBefore, ...old.map(({ oldestAt }) => oldestAt - marginMs));
  const rest = await store.trouble({ ...query, sentBefore: isComplete ? oldest : 0 });
  const late = rest.late + times.length;
  const lateSince = late > 0 ? Math.min(rest.lateSince ?? sentBefore, ...times) : null;
  return { ...rest, late, lateSince };
}

/** Some blocked keys with their errors. The list is empty while the node's lists are too busy. */
export async function someBlockedKeys(host: ListHost): Promise<BlockedKeys['keys']> {
  const listing = listEntities(host, { in: 'blocked', limit: MAX_NAMED });
  const { items } = await listing.catch(() => ({ items: [] }));
  return items.map((item) => {
    const { error = 'unknown' } = fieldsOf(fieldsOf(fieldsOf(item).context).failure);
    return { key: item.key, error: String(error) };
  });
}
