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

  values(): Value[] {
    return [...this.#kinds.values()].flatMap((values) => [...values.values()]);
  }
}
