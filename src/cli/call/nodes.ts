/** Finds the node that an argument names, and sends it service requests such as `diagnose`. */
import { ActorsOwner } from '../../actors/actor-owners.ts';
import type { AskOptions } from '../../actors/association/association.ts';
import type { SystemAsk } from '../../actors/association/system-messages.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import { AskError } from '../../errors/actors.ts';
import { ClusterError } from '../../errors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { isCalled } from '../../operations/inventory/ids.ts';
import { NotFoundError } from '../terminal/failures.ts';

/** The node has refused a management request, because it lets guests only read, send and ask. */
class NotAllowedError extends ClusterError {
  readonly code = 'NOT_ALLOWED';
  readonly hint = 'Start the node with the option `guestsMayManage`.';
}

/**
 * Finds the node with this name, address or id. Returns undefined if there is none, and throws if
 * several match.
 */
export function lookForNode(guest: LocalCluster, text: string): NodeId | undefined {
  const found = guest.getNodeIds().filter((id) => isCalled(id, text));
  if (found.length < 2) return found[0];
  throw new NotFoundError(`several nodes are called ${text}`, `Name one: ${found.join(', ')}.`);
}

export function findNode(guest: LocalCluster, text: string): NodeId {
  const found = lookForNode(guest, text);
  if (found !== undefined) return found;
  const ids = guest.getNodeIds();
  const known = ids.length > 0 ? `The nodes are ${ids.join(', ')}.` : 'There is no node.';
  throw new NotFoundError(`no node is called ${text}`, known);
}

/** Rejects with AskError, NotAllowedError or NotFoundError. */
export async function askNode(
  guest: LocalCluster,
  id: NodeId,
  message: SystemAsk,
  options: AskOptions,
): Promise<unknown> {
  const association = ActorsOwner.internals(guest.actors)?.actors.node.association(id);
  if (!association)
    throw new NotFoundError(`${id} cannot be reached`, 'Run `chartmesh doctor` for the reason.');
  try {
    return await association.askSystem(message, options);
  } catch (error) {
    if (!(error instanceof AskError) || error.reason !== 'not_allowed') throw error;
    throw new NotAllowedError(`${id} does not allow this to guests`);
  }
}
