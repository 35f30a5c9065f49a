/** The warning of an isolated node, which has no link to the live nodes in its store. */
import { ConnectError, type ConnectReason } from '../../errors.ts';
import { isLoopback } from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { ClusterStore } from '../../ports.ts';
import type { DialFailure } from './listed-dials.ts';

/** Dial failures which mean that the listed address did not lead to the listed node. */
const ADDRESS_FAILURES: ReadonlySet<ConnectReason> = new Set([
  'refused',
  'timeout',
  'unreachable',
  'self',
  'wrong_peer',
  'protocol',
  'name_conflict',
]);

const NO_ANSWER: DialFailure = { reason: 'timeout', detail: 'no answer so far' };

export interface MissingLink {
  readonly store: ClusterStore;
  /** Whether this node has a secret or certificates. */
  readonly requiresAuth: boolean;
  /** Whether this node has links through the store. */
  readonly hasStoreLinks?: boolean;
  readonly self: NodeId;
  readonly other: NodeId;
  /** The number of further nodes without a link. */
  readonly more: number;
  readonly failure: DialFailure | null;
}

export function apartText(link: MissingLink): string {
  const { store, self, other, more } = link;
  const { reason, detail } = link.failure ?? NO_ANSWER;
  const nodes = more > 0 ? `${other} and ${more} more, which run` : `${other}, which runs`;
  const cause = reason === 'self' ? causeOfSelf(link) : (detail ?? 'no node answers');
  return (
    `this node (${self}) is not ready, and serves no entities: it has no link to ${nodes} on the ` +
    `same ${store.name} store (${reason}: ${cause}). ${remedyOf(link, reason)}`
  );
}

function causeOfSelf({ self, other }: MissingLink): string {
  return other === self
    ? 'another process has the id of this node'
    : 'its address leads back to this node';
}

function remedyOf(link: MissingLink, reason: ConnectReason): string {
  if (reason === 'already_connected') return 'disconnect() has ended the link: call connect().';
  if (!ADDRESS_FAILURES.has(reason)) return new ConnectError(link.other, reason).hint;
  if (link.hasStoreLinks) {
    return link.other === link.self
      ? 'Give each node its own nodeName.'
      : 'The link through the store has failed too: set the option `links` on all nodes, and check whether they or the store are overloaded.';
  }
  const remedy = networkRemedyOf(link, reason);
  if (!link.store.spansMachines) return remedy;
  return `${remedy} If the instances share only the database, give all nodes links: 'auto'.`;
}

function networkRemedyOf({ store, requiresAuth, self, other }: MissingLink, reason: ConnectReason) {
  const hasLoopback = (id: NodeId) => isLoopback(NodeId.components(id).host);
  if (!hasLoopback(self) && !hasLoopback(other)) {
    const nat =
      'set advertiseHost and advertisePort of each node to the address at which the others reach it.';
    return reason === 'self'
      ? `Both have the same address, so they are on separate networks: ${nat}`
      : `Open the ports of the nodes in the firewalls. Behind NAT, as in containers on several hosts, ${nat}`;
  }
  const problem = 'A loopback address cannot be reached from another container or host';
  const sharing = 'Applications that only share the store need different values of clusterName.';
  if (requiresAuth && store.spansMachines && hasLoopback(self)) {
    return `${problem}: this node's option \`host\` is a loopback address, or its host has no other address. ${sharing}`;
  }
  const options = store.spansMachines ? 'clusterSecret' : "clusterSecret, and host: '0.0.0.0'";
  return `${problem}: give all nodes the same ${options}. ${sharing}`;
}
