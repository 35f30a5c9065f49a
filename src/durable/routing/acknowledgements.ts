/**
 * Maximum number of unsent acknowledgements on this node. An acknowledgement is the id of a
 * completed call, and lets the entity delete its stored reply (receipt) to that call. If one is
 * dropped, the entity keeps the receipt until it expires.
 */
const MAX_IDS = 100_000;
/**
 * When `MAX_IDS` is exceeded, up to this many extra ids are evicted, so that evictions are rare.
 * Each eviction has to find the first key of a `Map`, which is slow because V8 steps over all the
 * deleted entries before it.
 */
const SPARE_IDS = 1_000;
/**
 * Maximum number of acknowledgements that are sent along with one event, so that the network
 * message stays small.
 */
const MAX_PER_EVENT = 1_000;

const NONE: readonly string[] = [];

/**
 * Ids of completed calls that this node will not retry. An entity stores each reply (as a receipt)
 * in case the call is retried. These ids travel with the next event for the same entity, which can
 * then delete those receipts.
 */
export class Acknowledgements {
  /** The call ids of each entity, by `kind/key`. The entity with the oldest ids comes first. */
  readonly #ids = new Map<string, string[]>();
  #count = 0;

  add(entity: string, id: string): void {
    const ids = this.#ids.get(entity);
    if (ids) ids.push(id);
    else this.#ids.set(entity, [id]);
    this.#count += 1;
    if (this.#count > MAX_IDS) this.#forgetOldest();
  }

  take(entity: string): readonly string[] {
    const ids = this.#ids.get(entity);
    if (ids === undefined) return NONE;
    const taken = ids.length > MAX_PER_EVENT ? ids.splice(0, MAX_PER_EVENT) : ids;
    if (taken === ids) this.#ids.delete(entity);
    this.#count -= taken.length;
    return taken;
  }

  /** Drops the ids of an entity, for example because it has finished and takes no more events. */
  forget(entity: string): void {
    this.#count -= this.#ids.get(entity)?.length ?? 0;
    this.#ids.delete(entity);
  }

  #forgetOldest(): void {
    for (const [entity, ids] of this.#ids) {
      if (this.#count <= MAX_IDS && this.#count - ids.length < MAX_IDS - SPARE_IDS) return;
      this.forget(entity);
    }
  }
}
