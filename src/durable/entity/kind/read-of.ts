import type { ReadRequest } from '../../store/entity-store.ts';
import { shardOf } from './shard-of.ts';

/**
 * Builds the request to read an entity's whole record without a lease. It is for readers such as
 * `list`, which need not own the entity's shard.
 */
export function readOf(kind: string, key: string): ReadRequest {
  return { kind, key, shard: shardOf(key), life: 0, was: null };
}
