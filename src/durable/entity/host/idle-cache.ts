/**
 * Tracks the idle entities of a node, which stay in memory only to save a read. Beyond the byte
 * budget, the least recently used ones are unloaded. No call ever waits for room in this cache.
 */
import { LRUCache } from 'lru-cache';
import { DURABLE } from '../../../limits/durable.ts';

interface Idle {
  /**
   * Unloads the entity, or returns false if it must stay loaded, for example because it has work
   * again. Such an entity adds itself to the cache again when it next becomes idle.
   */
  trySleep(): boolean;
}

/**
 * The default size of the cache in bytes: a share of the heap limit, up to a fixed maximum.
 * Simulated nodes omit `heapLimitBytes` and always get that maximum, so that a simulation behaves
 * the same on every computer.
 */
export function defaultBudget(heapLimitBytes = Number.POSITIVE_INFINITY): number {
  return Math.min(DURABLE.idleCacheBytes, Math.floor(heapLimitBytes * DURABLE.idleCacheShare));
}

export class IdleCache {
  /** The estimated bytes of each entity. */
  readonly #entities: LRUCache<Idle, number>;
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#entities = new LRUCache({
      maxSize: maxBytes,
      disposeAfter: (_, entity, reason) => {
        if (reason === 'evict') entity.trySleep();
      },
    });
  }

  add(entity: Idle, recordBytes: number): void {
    const bytes = DURABLE.entityHeapBytes + DURABLE.heapBytesPerRecordByte * recordBytes;
    // `get` marks the entry as the most recently used one.
    if (this.#entities.get(entity) === bytes) return;
    // Delete the entry first, because `LRUCache` updates a size only for a new entry. Cap the size,
    // because `LRUCache` ignores an entry that is larger than the whole cache.
    this.#entities.delete(entity);
    this.#entities.set(entity, bytes, { size: Math.min(bytes, this.#maxBytes) });
  }

  delete(entity: Idle): void {
    this.#entities.delete(entity);
  }
}
