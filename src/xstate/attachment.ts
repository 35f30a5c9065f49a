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
    // An enumerable property would put the whole node into a log of an action's arguments.
    Object.defineProperty(owner, this.#key, { value, writable: true });
  }
}
