/**
 * The dial addresses of nodes that do not answer at the address in their id. An id is fixed for a
 * whole run, but a host's address may change, or be unknown at the start. The node itself announces
 * its new address, and all nodes gossip it.
 */
import {
  formatAddress,
  isLoopback,
  isWildcard,
  readAddress,
  storeAddressOf,
} from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { SocketAddress } from '../../ports.ts';
import type { ControlMessage } from '../../wire/messages.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { Members } from './members.ts';

interface Parts extends Pick<BaseParts, 'config' | 'network' | 'sessions'> {
  readonly members: Members;
}

type Addresses = readonly [SocketAddress, ...SocketAddress[]];

type Moved = Extract<ControlMessage, { readonly type: 'moved' }>;

export class DialAddresses extends Part<Parts> {
  /** The latest announcement of each node, this one included. The oldest is evicted first. */
  readonly #moved = new Map<NodeId, Moved>();
  /** The nodes whose announcement has not been passed on yet. */
  readonly #unsent = new Set<NodeId>();
  #sentAt = Number.NEGATIVE_INFINITY;

  /** Where to dial a node: over TCP, and then through the store, as far as `links` allows. */
  of(id: NodeId, knownUid?: string): Addresses {
    const { config, members, network } = this.parts;
    const uid = knownUid ?? members.view.get(id)?.uid;
    if (config.links === 'tcp' || uid === undefined) return this.overTcp(id);
    if (config.links === 'store') return [storeAddressOf(uid)];
    const fallback = network.storeAddressOf?.(uid);
    return fallback ? [...this.overTcp(id), fallback] : this.overTcp(id);
  }

  /** First the latest address of the node, then the address in its id. */
  overTcp(id: NodeId): Addresses {
    const own = NodeId.components(id);
    const news = this.#current(id);
    const moved = news && readAddress(news.address);
    return moved && typeof moved !== 'string' ? [moved, own] : [own];
  }

  /** Whether other nodes dial the node at this address first. */
  isAt(id: NodeId, address: string): boolean {
    return formatAddress(this.overTcp(id)[0]) === address;
  }

  /**
   * Adopts an address at which a peer has reached this node, after failing at the one in its id. A
   * configured address is never replaced, since only the operator knows the reason for it.
   */
  found(session: Session, address: string): void {
    const { config, members } = this.parts;
    const { id, uid } = members.self;
    if (config.advertiseHost !== undefined || config.advertisePort !== undefined) return;
    if (!isForOthers(address)) return;
    const revision = (this.#current(id)?.revision ?? 0) + 1;
    if (!this.isAt(id, address)) this.#keep({ type: 'moved', id, uid, revision, address });
    this.#sendAddress(session, id);
  }

  /** Records that a node has moved. Returns its id if it should be dialled at the new address. */
  receive(news: Moved): NodeId | null {
    const id = NodeId.tryParse(news.id);
    const { members, sessions } = this.parts;
    if (!id || id === members.self.id || !isForOthers(news.address)) return null;
    const known = this.#moved.get(id);
    if (known?.uid === news.uid && known.revision >= news.revision) return null;
    // Ignore an announcement of another run, which may be older than the run in the view.
    const run = members.view.get(id);
    if (run && run.uid !== news.uid) return null;
    this.#keep({ ...news, id });
    return run && run.state !== 'left' && !sessions.with(id) ? id : null;
  }

  /** Sends all changed addresses to a new peer, since the peer may have missed them. */
  sendAll(session: Session): void {
    for (const id of this.#moved.keys()) this.#sendAddress(session, id);
  }

  forget(id: NodeId): void {
    this.#moved.delete(id);
    this.#unsent.delete(id);
  }

  /** The announcement of the node's current run, if there is one. */
  #current(id: NodeId): Moved | undefined {
    const news = this.#moved.get(id);
    return news && news.uid === this.parts.members.view.get(id)?.uid ? news : undefined;
  }

  #keep(news: Moved & { readonly id: NodeId }): void {
    this.forget(news.id);
    this.#moved.set(news.id, news);
    const [oldest] = this.#moved.keys();
    if (oldest && this.#moved.size > this.parts.config.limits.maxNodes) this.forget(oldest);
    this.#unsent.add(news.id);
  }

  /**
   * Passes on announcements, at most twice per heartbeat interval, so no member can cause a flood.
   */
  spread(now: number): void {
    const { config, sessions } = this.parts;
    if (this.#unsent.size === 0 || now < this.#sentAt + config.heartbeatIntervalMs / 2) return;
    this.#sentAt = now;
    for (const session of sessions.all)
      for (const id of this.#unsent) this.#sendAddress(session, id);
    this.#unsent.clear();
  }

  #sendAddress(session: Session, id: NodeId): void {
    const news = this.#current(id);
    if (news && id !== session.peerId) session.send(news);
  }
}

/** Whether other machines can dial the address, as far as its text shows. */
function isForOthers(text: string): boolean {
  const address = readAddress(text);
  return typeof address !== 'string' && !isLoopback(address.host) && !isWildcard(address.host);
}
