/**
 * Publishes an additional address of a node: its IPv6 address, because the nodes may share only
 * IPv6, or its mailbox for links through the store. The address is a separate entry in the store.
 * Its `id` is not a valid node id, so it is never taken for a node.
 */
import { LISTING } from '../../limits.ts';
import { formatAddress, readAddress } from '../../membership/address.ts';
import type { ListedNode, NodeList, SocketAddress } from '../../ports.ts';

type AddressKind = 'ipv6' | 'store';

const uidOf = (nodeUid: string, kind: AddressKind) => `${nodeUid}/${kind}`;

export class AddressEntry {
  readonly #uid: string;
  readonly #address: SocketAddress;
  #isDue = true;

  constructor(nodeUid: string, kind: AddressKind, address: SocketAddress) {
    this.#uid = uidOf(nodeUid, kind);
    this.#address = address;
  }

  /** Writes the entry only if the last read showed it as missing or stale. */
  async renew(list: NodeList): Promise<void> {
    if (!this.#isDue) return;
    const rank = { since: 0, founded: 0, links: 0, yields: false };
    await list.enlist({ uid: this.#uid, id: formatAddress(this.#address), ...rank });
  }

  read(listed: readonly ListedNode[]): void {
    this.#isDue = !listed.some(({ uid, ageMs }) => uid === this.#uid && ageMs < LISTING.guestsMs);
  }

  remove(list: NodeList): Promise<void> {
    return list.delist(this.#uid);
  }
}

/** Returns a function that looks up the additional addresses in `listed`, by node uid and kind. */
export function addressesIn(
  listed: readonly ListedNode[],
): (nodeUid: string, kind: AddressKind) => SocketAddress | null {
  const ids = new Map(listed.map(({ uid, id }) => [uid, id]));
  return (nodeUid, kind) => {
    const id = ids.get(uidOf(nodeUid, kind));
    const address = id === undefined ? null : readAddress(id);
    return typeof address === 'string' ? null : address;
  };
}
