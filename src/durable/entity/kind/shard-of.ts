import { DURABLE } from '../../../limits/durable.ts';
import { KeyShards } from '../../../sharding/shards/hash.ts';

const shards = new KeyShards(DURABLE.shards, '');
/** One request looks its key up about ten times, and a comparison is cheaper than the cache. */
const last = { key: null as string | null, shard: 0 };

/**
 * Returns the shard of an entity key. A key has the same shard in every kind. Stored rows include
 * their shard, so this function must never change.
 */
export function shardOf(key: string): number {
  if (key !== last.key) {
    last.shard = shards.shardOf(key);
    last.key = key;
  }
  return last.shard;
}
