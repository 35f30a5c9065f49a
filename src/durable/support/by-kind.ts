/** A map keyed by kind and key. Nested maps are faster than one map with a concatenated key. */
export class ByKind<Key, Value> {
  readonly #kinds = new Map<string, Map<Key, Value>>();

  get(kind: string, key: Key): Value | undefined {
    return this.#kinds.get(kind)?.get(key);
  }

  set(kind: string, key: Key, value: Value): Value {
    this.#kinds.set(kind, (this.#kinds.get(kind) ?? new Map<Key, Value>()).set(key, value));
    return value;
  }

  delete(kind: string, key: Key): boolean {
    return this.#kinds.get(kind)?.delete(key) ?? false;
  }

  of(kind: string): Value[] {
    return [...(this.#kinds.get(kind)?.values() ?? [])];
  }

  values(): Value[] {
    const all: Value[] = [];
    for (const values of this.#kinds.values()) for (const each of values.values()) all.push(each);
    return all;
  }
}
