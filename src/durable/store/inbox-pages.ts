/** Helpers for reading the inbox one page at a time, which the stores share. */
import { DURABLE } from '../../limits/durable.ts';
import type { InboxPosition, WaitingQuery, WaitingRow } from './entity-store.ts';
import { firstRows } from './first-rows.ts';

/**
 * Returns the first rows that fit within `limit` rows and `DURABLE.maxInboxBytes`. The very first
 * row is included even if it is larger.
 */
export function firstMessages<Row extends { readonly bytes: number }>(
  candidates: Iterable<Row>,
  limit: number,
) {
  return firstRows(candidates, limit, DURABLE.maxInboxBytes);
}

/**
 * Builds one page of `StoreSession.waiting`: the entity keys in the given shards that have inbox
 * rows. Rows whose writer did not know the shard have shard -1, and are always included.
 *
 * `seekAfter` must return the first (shard, key) pair in the inbox index that follows `from`. To
 * jump to the start of a shard, this function passes the key '', which sorts before all real keys.
 * `oldest` must return the first `limit` rows in the given shards whose id exceeds `afterId`.
 */
export function walkInbox(
  { shards, after, afterId, limit }: WaitingQuery,
  seekAfter: (from: InboxPosition) => WaitingRow | undefined,
  oldest: (afterId: number, shards: ReadonlySet<number>) => readonly WaitingRow[],
): { readonly keys: readonly WaitingRow[]; readonly next: InboxPosition | null } {
  const own = new Set([-1, ...shards]);
  if (afterId !== undefined) {
    const keys = oldest(afterId, own).map(({ shard, key, id }) => ({ shard, key, id }));
    return { keys, next: keys[limit - 1] ?? null };
  }
  const keys: WaitingRow[] = [];
  let at = after ?? { shard: -1, key: '' };
  for (let step = 0; step < limit; step += 1) {
    const found = seekAfter(own.has(at.shard) ? at : { shard: at.shard + 1, key: '' });
    if (found === undefined) return { keys, next: null };
    at = { shard: found.shard, key: found.key };
    if (own.has(at.shard)) keys.push({ ...at, id: found.id });
  }
  return { keys, next: at };
}
