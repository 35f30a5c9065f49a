import { DURABLE } from '../../../limits/durable.ts';
import { KeyShards } from '../../../sharding/shards/hash.ts';

const shards = new KeyShards(DURABLE.shards, '');

/**
 * Returns the shard of an entity key. A key has the same shard in every kind. Stored rows include
 * their shard, so this function must never change.
 */
export function shardOf(key: string): number {
  return shards.shardOf(key);
}
