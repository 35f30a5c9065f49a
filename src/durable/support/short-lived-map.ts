/**
 * Controls how often the inner `Map` is replaced by a fresh copy: when the deletions since the last
 * copy exceed `map.size + RENEW_AFTER`.
 */
const RENEW_AFTER = 64;

/**
 * An insertion-ordered map for short-lived entries, which lets deleted ones be garbage-collected
 * early.
 *
 * V8 rebuilds a `Map`'s hash table as entries come and go. Once a `Map` is old enough to be in the
 * heap's old generation, its discarded tables keep their entries alive until a full garbage
 * collection. This class therefore avoids having an old `Map`: it keeps the first entry in plain
 * fields, and regularly replaces the `Map` of the other entries with a new copy.
 */
export class ShortLivedMap<Key extends string | number | object, Value> {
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

  /** Returns a copy, so the caller may change the map while iterating. */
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
