/**
 * Reads the names under which the nodes list their machines. The machine of an entity kind is named
 * `entity:KIND`.
 */

/** Returns undefined for the machine of an actor, and for a child machine of an entity. */
export function kindOfMachine(machine: string): string | undefined {
  return /^entity:([^/]+)$/.exec(machine)?.[1];
}

export function isServed(machines: readonly { readonly machine: string }[], kind: string): boolean {
  return machines.some(({ machine }) => kindOfMachine(machine) === kind);
}
