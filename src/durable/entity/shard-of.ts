import { DURABLE } from '../../limits.ts';
import { KeyShards } from '../../sharding/shards/hash.ts';

const shards = new KeyShards(DURABLE.shards, '');

/** A key's shard is the same in all kinds. Stored data depends on it, so it must never change. */
export function shardOf(key: string): number {
  return shards.shardOf(key);
}
