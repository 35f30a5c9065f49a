import { ByKind } from './by-kind.ts';

/** A map keyed by an entity's kind, shard and key, so that a whole shard can be removed at once. */
export class ByShard<T> {
  #shards = new ByKind<number, Map<string, T>>();

  get size(): number {
    return this.#shards.values().reduce((size, values) => size + values.size, 0);
  }

  get(kind: string, shard: number, key: string): T | undefined {
    return this.#shards.get(kind, shard)?.get(key);
  }

  set(kind: string, shard: number, key: string, value: T): void {
    (this.#shards.get(kind, shard) ?? this.#shards.set(kind, shard, new Map())).set(key, value);
  }

  /** Removes an entity's value, and returns it if there was one. */
  delete(kind: string, shard: number, key: string): T | undefined {
    const values = this.#shards.get(kind, shard);
    const value = values?.get(key);
    values?.delete(key);
    if (values?.size === 0) this.#shards.delete(kind, shard);
    return value;
  }

  of(kind: string, shard: number): readonly T[] {
    const values = this.#shards.get(kind, shard);
    return values ? [...values.values()] : [];
  }

  /** Removes the values of a shard, and returns them. */
  take(kind: string, shard: number): readonly T[] {
    const values = this.of(kind, shard);
    this.#shards.delete(kind, shard);
    return values;
  }

  all(): readonly T[] {
    return this.#shards.values().flatMap((values) => [...values.values()]);
  }

  clear(): void {
    this.#shards = new ByKind();
  }
}
