/** The inventory of the nodes names the machine of a kind of entities `entity:KIND`. */

/** Undefined for the machine of an actor, and for an inner machine of an entity. */
export function kindOfMachine(machine: string): string | undefined {
  return /^entity:([^/]+)$/.exec(machine)?.[1];
}

export function isServed(machines: readonly { readonly machine: string }[], kind: string): boolean {
  return machines.some(({ machine }) => kindOfMachine(machine) === kind);
}
