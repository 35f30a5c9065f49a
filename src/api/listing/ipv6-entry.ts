/**
 * Publishes the IPv6 address of a node whose id has an IPv4 address, because the nodes may share
 * only IPv6. The address is a second entry in the store. Its `id` is no node id, so releases that
 * do not know such entries skip it.
 */
import { LISTING } from '../../limits.ts';
import { formatAddress, readAddress } from '../../membership/address.ts';
import type { ListedNode, NodeList, SocketAddress } from '../../ports.ts';

const uidOf = (nodeUid: string) => `${nodeUid}/ipv6`;

export class Ipv6Entry {
  readonly #uid: string;
  readonly #address: SocketAddress;
  #isDue = true;

  constructor(nodeUid: string, address: SocketAddress) {
    this.#uid = uidOf(nodeUid);
    this.#address = address;
  }

  /** Writes the entry only if the last reading lacked it, or showed it as old. */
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

/** Returns a lookup of the IPv6 addresses in a reading, by the uid of their node. */
export function ipv6AddressesIn(
  listed: readonly ListedNode[],
): (nodeUid: string) => SocketAddress | null {
  const ids = new Map(listed.map(({ uid, id }) => [uid, id]));
  return (nodeUid) => {
    const id = ids.get(uidOf(nodeUid));
    const address = id === undefined ? null : readAddress(id);
    return typeof address === 'string' ? null : address;
  };
}
