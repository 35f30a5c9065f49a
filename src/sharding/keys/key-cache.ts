import { LRUCache } from 'lru-cache';
import { SHARDING } from '../../limits/sharding.ts';
import { limitOption } from '../transport/options.ts';
import type { KeySlot } from './key-slot.ts';

/** The cache allocates its full size at once. */
const MAX_CACHE = 1_000_000;
/** The search for a handler that does not wait ends after so many. */
const MAX_SPARED = 1_024;

/** The slots of the kept handlers, by key. A `Map` keeps all handlers. */
export type KeyCache = LRUCache<string, KeySlot> | Map<string, KeySlot>;

/** @throws InvalidShardingOptionError */
export function keyCache(options: { readonly cacheSize?: number | undefined }): KeyCache {
  if (options.cacheSize === Number.POSITIVE_INFINITY) return new Map();
  const defaults = { cacheSize: SHARDING.maxCachedKeys };
  return new LRUCache({ max: limitOption(options, 'cacheSize', defaults, MAX_CACHE) });
}

/** The least recently used handler of a full cache. Handlers that wait come last. */
export function nextToEnd(cache: KeyCache): KeySlot | undefined {
  if (cache instanceof Map || cache.size < cache.max) return undefined;
  let oldest: KeySlot | undefined;
  let spared = 0;
  for (const slot of cache.rvalues()) {
    if (slot?.isWaiting === false) return slot;
    oldest ??= slot;
    spared += 1;
    if (spared === MAX_SPARED) break;
  }
  return oldest;
}
