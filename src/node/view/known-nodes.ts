import { type Metadata, NO_METADATA } from '../../codec/metadata.ts';
import { withPort } from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { GuestInfo, NodeInfo } from '../../membership/node-info.ts';
import type { RunIdentity } from '../../membership/view.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { Members } from './members.ts';

interface Parts
  extends Pick<BaseParts, 'changed' | 'clock' | 'config' | 'counters' | 'peers' | 'sessions'> {
  readonly members: Members;
}

/** The figures that a node reports about itself in `hello` and in each heartbeat. */
type Vitals = Pick<NodeInfo, 'processCount' | 'uptimeMs'>;

type Details = Omit<NodeInfo, 'id' | 'metadata' | 'status'>;

/** Answers the queries of users about this node and its peers. */
export class KnownNodes extends Part<Parts> {
  readonly #startedAt = this.parts.clock.now();
  /** A cache, since every change lists all nodes, and parsing an id is slow. */
  readonly #details = new Map<NodeId, Details>();
  /** The metadata of each node, with the run that has sent it. */
  readonly #metadata = new Map<NodeId, { readonly uid: string; readonly metadata: Metadata }>();

  get self(): RunIdentity {
    return this.parts.members.self;
  }

  /** Milliseconds since the port was bound. */
  get uptimeMs(): number {
    return Math.floor(this.parts.clock.now() - this.#startedAt);
  }

  get ownVitals(): Vitals {
    return { processCount: this.parts.counters.get('processes'), uptimeMs: this.uptimeMs };
  }

  /** Stores what the peer has reported: its vitals and its incarnation. */
  receiveVitals(session: Session, reported: Vitals & Pick<RunIdentity, 'incarnation'>): void {
    const { changed, clock, members } = this.parts;
    const { liveness, peerId, peerUid } = session;
    const { incarnation, processCount, uptimeMs } = reported;
    // Date the heartbeat by its arrival, since this process may have been paused after that.
    const ageMs = clock.now() - liveness.lastReceivedAt;
    const lastHeartbeatAt = Math.floor(clock.wallNow() - ageMs);
    const { name, host, port } = this.#detailsOf(peerId);
    this.#details.set(peerId, { name, host, port, processCount, lastHeartbeatAt, uptimeMs });
    members.updateIncarnation(peerId, peerUid, incarnation);
    changed();
  }

  receiveMetadata({ peerId, peerUid: uid }: Session, metadata = NO_METADATA): void {
    this.#metadata.set(peerId, { uid, metadata });
  }

  forget(id: NodeId): void {
    this.#metadata.delete(id);
    this.#details.delete(id);
  }

  /** A known node by its id, or by the name and address through which it was dialled. */
  find(text: string): NodeId | undefined {
    const { members, sessions } = this.parts;
    // Try the id as given first: most are canonical, and parsing costs as much as a whole message.
    const known = members.view.get(text as NodeId);
    if (known) return known.id;
    const target = withPort(text);
    const id = NodeId.tryParse(target);
    if (id && (id === this.self.id || members.view.get(id))) return id;
    // JavaScript callers may pass any value.
    if (typeof target !== 'string') return undefined;
    const at = target.indexOf('@');
    const name = at < 0 ? null : target.slice(0, at);
    return sessions.dialledAs(target.slice(at + 1).toLowerCase(), name)?.peerId;
  }

  infoOf(id: NodeId): NodeInfo {
    const status = this.parts.peers.statusOf(id);
    const { name, host, port, processCount, lastHeartbeatAt, uptimeMs } = this.#detailsOf(id);
    const metadata = this.#metadataOf(id);
    // Field by field: V8 is slow at objects with a spread behind other fields.
    return { id, name, status, host, port, processCount, lastHeartbeatAt, uptimeMs, metadata };
  }

  #metadataOf(id: NodeId): Metadata {
    const { config, members } = this.parts;
    if (id === this.self.id) return config.metadata;
    const known = this.#metadata.get(id);
    // The view may already hold a later run of the node, whose metadata has yet to arrive.
    return known && known.uid === members.view.get(id)?.uid ? known.metadata : NO_METADATA;
  }

  #detailsOf(id: NodeId): Details {
    const known = this.#details.get(id);
    if (known) return known;
    const { name, host, port } = NodeId.components(id);
    const details = { name, host, port, processCount: 0, lastHeartbeatAt: 0, uptimeMs: 0 };
    this.#details.set(id, details);
    return details;
  }

  isConnected(id: NodeId): boolean {
    return this.parts.peers.statusOf(id) === 'connected';
  }

  local(): NodeInfo {
    return {
      ...this.infoOf(this.self.id),
      ...this.ownVitals,
      status: 'connected',
      lastHeartbeatAt: this.parts.clock.wallNow(),
    };
  }

  other(nodeId: string): NodeInfo | undefined {
    const id = this.find(nodeId);
    return id === undefined || id === this.self.id ? undefined : this.infoOf(id);
  }

  /** All other nodes except those that left, sorted by id. */
  others(): readonly NodeInfo[] {
    return this.parts.members.others().map(({ id }) => this.infoOf(id));
  }

  /** The connected nodes, sorted by id. */
  connected(): readonly NodeInfo[] {
    // Start from the sessions, which may be far fewer than the known nodes.
    const ids = this.peerIds().filter((id) => this.isConnected(id));
    return ids.map((id) => this.infoOf(id));
  }

  /** The ids of all nodes with a session, sorted. */
  peerIds(): readonly NodeId[] {
    return this.parts.sessions.ofNodes.map(({ peerId }) => peerId).sort();
  }

  /** The connected guests, sorted by id. */
  guests(): readonly GuestInfo[] {
    const { clock, sessions } = this.parts;
    const guests = sessions.all.filter(({ isGuest }) => isGuest);
    return guests
      .map(({ peerId: id, address, openedAt }) => {
        return { id, address, connectedMs: Math.floor(clock.now() - openedAt) };
      })
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** This node first, then every node with a session. An actor can start on each of them. */
  withSessions(): readonly NodeInfo[] {
    return [this.local(), ...this.parts.sessions.ofNodes.map(({ peerId }) => this.infoOf(peerId))];
  }
}
