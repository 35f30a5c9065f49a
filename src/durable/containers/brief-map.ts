/** Removals, beyond the size of a map, until its copy takes its place. */
const RENEW_AFTER = 64;

/**
 * A map for entries that soon leave, in their order. V8 rebuilds the table of a `Map` as entries
 * come and go. The former tables of an old `Map` keep their entries alive until a full collection.
 * So a single entry has no `Map` here, and no `Map` grows old.
 */
export class BriefMap<Key extends string | number | object, Value> {
  #firstKey: Key | undefined;
  #first: Value | undefined;
  #rest: Map<Key, Value> | null = null;
  #removals = 0;

  get size(): number {
    return (this.#firstKey === undefined ? 0 : 1) + (this.#rest?.size ?? 0);
  }

  get(key: Key): Value | undefined {
    return key === this.#firstKey ? this.#first : this.#rest?.get(key);
  }

  /** A copy. */
  values(): Value[] {
    const first = this.#first === undefined ? [] : [this.#first];
    return this.#rest === null ? first : [...first, ...this.#rest.values()];
  }

  set(key: Key, value: Value): void {
    if (this.size === 0 || key === this.#firstKey) {
      this.#firstKey = key;
      this.#first = value;
    } else this.#rest = (this.#rest ?? new Map<Key, Value>()).set(key, value);
  }

  delete(key: Key): boolean {
    if (key === this.#firstKey) {
      this.#firstKey = undefined;
      this.#first = undefined;
      return true;
    }
    const rest = this.#rest;
    if (!rest?.delete(key)) return false;
    this.#removals += 1;
    if (rest.size === 0 || this.#removals > rest.size + RENEW_AFTER) {
      this.#rest = rest.size === 0 ? null : new Map(rest);
      this.#removals = 0;
    }
    return true;
  }
}
