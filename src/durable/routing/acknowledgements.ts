/** For all entities together. What goes beyond is forgotten by time. */
const MAX_IDS = 100_000;
/** In one event, so that it stays small. */
const MAX_TOLD = 1_000;

const NONE: readonly string[] = [];

/** Ids of asks and sends that this node will not repeat, until its next events tell the entity. */
export class Acknowledgements {
  /** By entity, those with the oldest ids first. */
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
    const told = ids.length > MAX_TOLD ? ids.splice(0, MAX_TOLD) : ids;
    if (told === ids) this.#ids.delete(entity);
    this.#count -= told.length;
    return told;
  }

  #forgetOldest(): void {
    for (const [entity, ids] of this.#ids) {
      this.#ids.delete(entity);
      this.#count -= ids.length;
      return;
    }
  }
}
