/**
 * A machine's id says where it comes from, and is the same on all nodes: `entity:orders`,
 * `actor:cart`, `keyed:room` or `node:peer`.
 */

/** The id of the node's own machine. Those of its peers and seeds are its children. */
export const OWN = 'node:cluster';

/** The prefix of the machines of `actorHandler`. The key of an `actor:` is its number. */
export const KEYED = 'keyed:';

/** Whether the machine is a kind's root machine, all of whose instances a store can list. */
export function isStored(machine: string): boolean {
  return machine.startsWith('entity:') && !machine.includes('/');
}
