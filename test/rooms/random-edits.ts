/** Random edits of a context, which either modify its objects or replace them by copies. */
import { seededRandom } from '../../src/testing/index.ts';

const NAMES = ['a', 'b', 'constructor', 'toJSON', 'length', '', '0', '2', '40'];

export class RandomEdits {
  readonly #random: { float(): number };

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  below(count: number): number {
    return Math.floor(this.#random.float() * count);
  }

  pick<T>(all: readonly T[]): T {
    return all[this.below(all.length)] as T;
  }

  value(): unknown {
    const n = this.below(4);
    return this.pick([
      n,
      `${n}`,
      null,
      undefined,
      Number.NaN,
      new Date(n),
      [n, [n]],
      { a: { b: n } },
    ]);
  }

  edited(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return this.value();
    if (value instanceof Date) {
      value.setTime(this.below(100));
      return value;
    }
    const isInPlace = this.below(2) === 0;
    if (Array.isArray(value)) return this.#editItems(isInPlace ? value : [...value]);
    const fields = Object(isInPlace ? value : { ...value });
    for (let edits = this.below(4); edits > 0; edits -= 1) {
      const name = this.pick([...NAMES, ...Object.keys(fields)]);
      if (this.below(4) === 0) delete fields[name];
      else fields[name] = this.edited(fields[name]);
    }
    return fields;
  }

  #editItems(items: unknown[]): unknown[] {
    for (let edits = this.below(4); edits > 0; edits -= 1) {
      const at = this.below(items.length + 1);
      const added = Array.from({ length: this.below(3) }, () => this.value());
      if (this.below(2) === 0) items[at] = this.edited(items[at]);
      else if (this.below(4) === 0) items.unshift(...items.splice(at, 2));
      else items.splice(at, this.below(3), ...added);
    }
    return items;
  }
}
