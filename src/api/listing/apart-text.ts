/** What a node says when it has no link to the living nodes of its store. */
import { ConnectError, type ConnectReason } from '../../errors.ts';
import { isLoopback } from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { ClusterStore } from '../../ports.ts';
import type { DialFailure } from './listed-dials.ts';

/** The address in the entry has not led to its node. */
const ASTRAY: ReadonlySet<ConnectReason> = new Set([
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
  readonly self: NodeId;
  readonly other: NodeId;
  /** The number of further nodes without a link. */
  readonly more: number;
  readonly failure: DialFailure | null;
}

export function apartText(link: MissingLink): string {
  const { store, self, other, more } = link;
  const { reason, detail } = link.failure ?? NO_ANSWER;
  const nodes = more > 0 ? `${other} and ${more} more, which live` : `${other}, which lives`;
  const cause =
    other === self ? 'another process has the id of this node' : (detail ?? 'no node answers');
  return (
    `this node (${self}) is not ready, and serves no entities: it has no link to ${nodes} on the ` +
    `same ${store.name} store (${reason}: ${cause}). ${remedyOf(link, reason)}`
  );
}

function remedyOf({ store, self, other }: MissingLink, reason: ConnectReason): string {
  if (reason === 'already_connected') return 'disconnect() has ended the link: call connect().';
  if (!ASTRAY.has(reason)) return new ConnectError(other, reason).hint;
  if (![self, other].some((id) => isLoopback(NodeId.components(id).host))) {
    return (
      'Let firewalls pass the ports of the nodes. Behind NAT, as in containers on several ' +
      'machines, give each node the advertiseHost and advertisePort at which the others reach it.'
    );
  }
  const options = store.spansMachines ? 'clusterSecret' : "clusterSecret, and host: '0.0.0.0'";
  return (
    'A loopback address cannot be reached from another container or machine: give all nodes the ' +
    `same ${options}. Applications that only share the store need different values of clusterName.`
  );
}
