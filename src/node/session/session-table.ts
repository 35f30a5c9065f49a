import type { NodeId } from '../../membership/node-id.ts';
import type { Activity } from './channel.ts';
import type { Session } from './session.ts';

/** The published sessions, at most one per peer, by the id of the peer or by their number. */
export class SessionTable {
  readonly activity: Activity = { isStirred: false };
  readonly #byPeer = new Map<NodeId, Session>();
  readonly #byNumber = new Map<number, Session>();
  #all: readonly Session[] | null = null;
  #ofNodes: readonly Session[] | null = null;
  readonly #greeted = new Map<NodeId, Set<(isGreeted: boolean) => void>>();

  with(peer: NodeId): Session | undefined {
    return this.#byPeer.get(peer);
  }

  numbered(number: number): Session | undefined {
    return this.#byNumber.get(number);
  }

  [Symbol.iterator](): Iterator<Session> {
    return this.#byPeer.values();
  }

  /** All sessions, as a snapshot that stays unchanged while the caller iterates over it. */
  get all(): readonly Session[] {
    // Rebuilt only after a change, since the node walks through all sessions many times a second.
    this.#all ??= Array.from(this.#byPeer.values());
    return this.#all;
  }

  /** The sessions with nodes, without those of guests. */
  get ofNodes(): readonly Session[] {
    this.#ofNodes ??= this.all.filter(({ isGuest }) => !isGuest);
    return this.#ofNodes;
  }

  get guestCount(): number {
    return this.all.length - this.ofNodes.length;
  }

  /** The session with a node dialled as `name@address` or `address`. */
  dialledAs(address: string, name: string | null): Session | undefined {
    for (const session of this.#byPeer.values()) {
      const isNamed = name === null || session.peerId.startsWith(`${name}@`);
      if (isNamed && session.dialled === address) return session;
    }
    return undefined;
  }

  add(session: Session): void {
    session.activity = this.activity;
    this.activity.isStirred = true;
    this.#byPeer.set(session.peerId, session);
    this.#forgetLists();
    this.#byNumber.set(session.number, session);
  }

  /** Returns whether this was the session with its peer, and not a replaced one. */
  remove(session: Session): boolean {
    this.#byNumber.delete(session.number);
    if (this.#byPeer.get(session.peerId) !== session) return false;
    this.#byPeer.delete(session.peerId);
    this.#forgetLists();
    this.#notifyWaiting(session.peerId, false);
    return true;
  }

  #forgetLists(): void {
    this.#all = null;
    this.#ofNodes = null;
  }

  greeted(session: Session): void {
    session.hasGreeted = true;
    this.#notifyWaiting(session.peerId, true);
  }

  /** Calls `done` once: with true at the first heartbeat, or false if the session ends before. */
  whenGreeted(peer: NodeId, done: (isGreeted: boolean) => void): () => void {
    if (this.#byPeer.get(peer)?.hasGreeted) {
      done(true);
      return () => {};
    }
    const waiting = this.#greeted.get(peer) ?? new Set();
    this.#greeted.set(peer, waiting.add(done));
    return () => waiting.delete(done);
  }

  #notifyWaiting(peer: NodeId, isGreeted: boolean): void {
    const waiting = this.#greeted.get(peer);
    this.#greeted.delete(peer);
    for (const done of waiting ?? []) done(isGreeted);
  }
}
