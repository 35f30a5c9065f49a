import { SortedSet } from '../support/sorted-set.ts';

/** A map that can be read in the order of its keys. It sorts nothing until the first such read. */
export class OrderedMap<Value> extends Map<string, Value> {
  #keys: SortedSet<string> | undefined;

  override set(key: string, value: Value): this {
    this.#keys?.add(key);
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    this.#keys?.delete(key);
    return super.delete(key);
  }

  /** The values whose keys follow `after`. The map must not change during the iteration. */
  *valuesAfter(after: string): Generator<Value> {
    if (!this.#keys) {
      this.#keys = new SortedSet((a, b) => (a < b ? -1 : Number(a > b)));
      for (const key of this.keys()) this.#keys.add(key);
    }
    for (const key of this.#keys.from((each) => each > after)) yield this.get(key) as Value;
  }
}
