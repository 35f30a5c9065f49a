/**
 * Gives an object fields whose values are made at first use. Like plain fields, and unlike getters
 * of a class, they can be spread, assigned, and read through a proxy.
 */
export function defineLate<TOwner extends object>(
  owner: TOwner,
  makers: { readonly [TName in keyof TOwner]?: () => TOwner[TName] },
): void {
  for (const [name, make] of Object.entries<() => unknown>(Object(makers))) {
    const listed = { enumerable: true, configurable: true };
    let made: unknown;
    Object.defineProperty(owner, name, {
      ...listed,
      get() {
        made ??= make();
        return made;
      },
      set(value: unknown) {
        Object.defineProperty(this, name, { ...listed, writable: true, value });
      },
    });
  }
}
