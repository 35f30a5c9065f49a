/**
 * A value that chartmesh keeps on an actor, a scope or a system of XState, under a symbol. A
 * `WeakMap` would be slower, and would keep the short-lived values until a full collection.
 */
export class Attachment<TValue> {
  readonly #key: symbol;

  constructor(name: string) {
    this.#key = Symbol(`chartmesh.${name}`);
  }

  get(owner: object): TValue | undefined {
    return (owner as Record<symbol, TValue>)[this.#key];
  }

  has(owner: object): boolean {
    return this.#key in owner;
  }

  set(owner: object, value: TValue): void {
    (owner as Record<symbol, TValue>)[this.#key] = value;
  }
}
