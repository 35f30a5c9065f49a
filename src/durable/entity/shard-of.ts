import { DURABLE } from '../../limits.ts';
import { KeyShards } from '../../sharding/shards/hash.ts';

const shards = new KeyShards(DURABLE.shards, '');

/** The same for all kinds, and fixed by the format of stored data. */
export function shardOf(key: string): number {
  return shards.shardOf(key);
}
