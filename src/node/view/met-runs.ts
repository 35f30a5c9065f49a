/**
 * Tracks the runs with which each peer has had a session, without a message of its own.
 *
 * A heartbeat contains the digest of the sender's live runs, and says whether the sender has a
 * session with all of them. If this node's view has the same digest, it knows which runs those are.
 * A run may leave before any heartbeat, so its goodbye says likewise that all of them have met it.
 */
import type { NodeId } from '../../membership/node-id.ts';
import type { ViewEntry } from '../../membership/view.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { Members } from './members.ts';

interface Parts extends Pick<BaseParts, 'sessions'> {
  readonly members: Pick<Members, 'self' | 'view'>;
}

/** What follows from one state of the view and of the sessions. */
interface Mesh {
  readonly entries: readonly ViewEntry[];
  readonly sessions: readonly Session[];
  readonly liveUids: ReadonlySet<string>;
  readonly isComplete: boolean;
}

export class MetRuns extends Part<Parts> {
  /** Peers with the same view share one set. */
  readonly #uidsByPeer = new WeakMap<Session, ReadonlySet<string>>();
  #mesh: Mesh | null = null;
  /** Only the last goodbye is kept, because the notices about a lost run follow it at once. */
  #goodbye: { readonly uid: string; readonly metBy: ReadonlySet<string> } | null = null;

  /** Whether this node has a session with each other live run of its view. */
  get isMeshed(): boolean {
    return this.#currentMesh().isComplete;
  }

  /** Notes that the peer has a session with each other live run of the view with this digest. */
  peerIsMeshed(session: Session, digest: string): void {
    if (digest !== this.parts.members.view.digest) return;
    this.#uidsByPeer.set(session, this.#currentMesh().liveUids);
  }

  /**
   * The digest of the view, if each other live run in it has met this node. A session does not
   * prove that, nor does `hello`: an acceptor sends it before it adds the session to its table.
   */
  get metBy(): string | undefined {
    const { members, sessions } = this.parts;
    const isMutual = (session: Session) => session.hasReceivedData || session.beatsReceived > 0;
    return this.isMeshed && sessions.ofNodes.every(isMutual) ? members.view.digest : undefined;
  }

  /** Notes that each live run of the view with this digest has met the peer, which is leaving. */
  peerWasMetBy(session: Session, digest: string): void {
    if (digest !== this.parts.members.view.digest) return;
    this.#goodbye = { uid: session.peerUid, metBy: this.#currentMesh().liveUids };
  }

  /** False if it is unknown, as for a new link. */
  hasMet(peer: { readonly nodeId: NodeId; readonly uid: string }, uid: string): boolean {
    if (this.#goodbye?.uid === uid && this.#goodbye.metBy.has(peer.uid)) return true;
    const session = this.parts.sessions.with(peer.nodeId);
    return session?.peerUid === peer.uid && this.#uidsByPeer.get(session)?.has(uid) === true;
  }

  /** Cached, because each heartbeat needs it. A change replaces one of the two lists. */
  #currentMesh(): Mesh {
    const { members, sessions } = this.parts;
    const entries = members.view.entries();
    if (this.#mesh?.entries === entries && this.#mesh.sessions === sessions.all) return this.#mesh;
    const live = entries.filter(({ state }) => state === 'alive');
    const isLinked = ({ id, uid }: ViewEntry) =>
      uid === members.self.uid || sessions.with(id)?.peerUid === uid;
    const liveUids = new Set(live.map(({ uid }) => uid));
    this.#mesh = { entries, sessions: sessions.all, liveUids, isComplete: live.every(isLinked) };
    return this.#mesh;
  }
}
