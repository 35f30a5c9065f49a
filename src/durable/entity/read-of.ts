import type { ReadRequest } from '../store/entity-store.ts';
import { shardOf } from './shard-of.ts';

/** A request for the whole record, from a reader that need not own the shard and has no lease. */
export function readOf(kind: string, key: string): ReadRequest {
  return { kind, key, shard: shardOf(key), life: 0, was: null };
}
