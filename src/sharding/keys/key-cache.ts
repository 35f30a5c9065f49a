import { LRUCache } from 'lru-cache';
import { SHARDING } from '../../limits/sharding.ts';
import { limitOption } from '../requests/options.ts';
import type { KeySlot } from './key-slot.ts';

/** The largest finite `cacheSize`. The LRU cache allocates its full size at once. */
const MAX_CACHE = 1_000_000;
/** How many handlers with pending work an eviction skips before it takes the oldest anyway. */
const MAX_SKIPPED = 1_024;

/** The slots of the kept handlers, by key. A `Map` keeps all handlers. */
export type KeyCache = LRUCache<string, KeySlot> | Map<string, KeySlot>;

/** @throws InvalidShardingOptionError */
export function keyCache(options: { readonly cacheSize?: number | undefined }): KeyCache {
  if (options.cacheSize === Number.POSITIVE_INFINITY) return new Map();
  const defaults = { cacheSize: SHARDING.maxCachedKeys };
  return new LRUCache({ max: limitOption(options, 'cacheSize', defaults, MAX_CACHE) });
}

/** The handler to evict from a full cache: the least recently used one without pending work. */
export function nextToEvict(cache: KeyCache): KeySlot | undefined {
  if (cache instanceof Map || cache.size < cache.max) return undefined;
  let oldest: KeySlot | undefined;
  let skipped = 0;
  for (const slot of cache.rvalues()) {
    if (slot?.isWaiting === false) return slot;
    oldest ??= slot;
    skipped += 1;
    if (skipped === MAX_SKIPPED) break;
  }
  return oldest;
}
