/**
 * The links of a guest: a program that connects to the cluster as a client, without being a member.
 * The link to its home node, which sends it the updates about all nodes, stays open. Every other
 * link is opened for a message, and closed when it is idle.
 */
import { ConnectError, mostInformative } from '../../errors.ts';
import { FIXED } from '../../limits.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { longestDelayMs } from '../charts/lifecycle.ts';
import { Part } from '../charts/part.ts';
import type { LinkMaker } from '../session/data-plane.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import { reachFirst } from './reach.ts';

type Parts = Pick<
  DialParts,
  | ('clock' | 'config' | 'dataPlane' | 'dialAddresses' | 'dialling')
  | ('members' | 'random' | 'sessionLifecycle' | 'sessions')
>;

export class GuestLinks extends Part<Parts> implements LinkMaker {
  readonly #dials = new Map<NodeId, () => void>();
  readonly #usedAt = new WeakMap<Session, number>();
  /** These listeners are called whenever a dial ends. */
  readonly #waiting = new Set<(id: NodeId) => void>();
  /** The nodes that could not be reached, with the time at which their dial failed or timed out. */
  readonly #missed = new Map<NodeId, number>();
  /** The live nodes whose last dial has failed, however long ago. */
  readonly #failed = new Set<NodeId>();
  /** Nodes that were dialled since the last link was lost. */
  readonly #tried = new Set<NodeId>();
  /**
   * The nodes that the guest was last linked to. They may be hanging, so others are tried first.
   */
  #lost: readonly NodeId[] = [];
  /** The number of rounds of dials in which no node was reached, and the time of the next round. */
  #rounds = 0;
  #nextAt = 0;

  open(id: NodeId): void {
    const { dataPlane, dialAddresses, dialling, sessionLifecycle, sessions } = this.parts;
    if (sessionLifecycle.isLeaving || this.#dials.has(id) || sessions.with(id)) return;
    const slots = dialling.slots.calls;
    const request = { expectedPeer: id, purpose: 'join', isCall: true, slots } as const;
    const abort = reachFirst(dialling.reachPorts, dialAddresses.of(id), request, (reached) => {
      const now = this.parts.clock.now();
      this.#dials.delete(id);
      if (reached.met.length > 0) {
        this.#missed.delete(id);
        this.#failed.delete(id);
      } else {
        this.#missed.set(id, now);
        this.#failed.add(id);
        const reason = mostInformative(reached.failures) ?? 'unreachable';
        dataPlane.guest?.unreachable(id, new ConnectError(id, reason, reached.details[0]));
      }
      for (const ended of [...this.#waiting]) ended(id);
      if (this.#dials.size === 0) this.sweep(now);
    });
    this.#dials.set(id, abort);
  }

  openAll(done: () => void, ids: readonly NodeId[] = this.#likelyReachable()): void {
    const { clock } = this.parts;
    for (const id of ids) this.open(id);
    const left = new Set(ids.filter((id) => this.#dials.has(id)));
    const ended = (id: NodeId) => {
      left.delete(id);
      if (left.size > 0) return;
      clock.clearTimeout(timer);
      this.#waiting.delete(ended);
      done();
    };
    const giveUp = () => {
      for (const id of [...left]) {
        this.#missed.set(id, clock.now());
        ended(id);
      }
    };
    if (left.size === 0) return done();
    const timer = clock.setTimeout(giveUp, FIXED.guestLinksMs);
    this.#waiting.add(ended);
  }

  reachable(): readonly NodeId[] {
    const likelyReachable = this.#likelyReachable();
    return likelyReachable.length > 0 ? likelyReachable : this.#alive();
  }

  isUnreachable(id: NodeId): boolean {
    if (!this.#failed.has(id) || this.parts.sessions.with(id)) return false;
    // No call waits for this dial, which would probably time out again.
    if (!this.#missed.has(id)) this.open(id);
    return true;
  }

  /** The live nodes, except those that could not be reached recently. */
  #likelyReachable(): readonly NodeId[] {
    const { sessions } = this.parts;
    return this.#alive().filter((id) => !this.#missed.has(id) || sessions.with(id));
  }

  closeUnused(): void {
    const { clock, dataPlane, sessions } = this.parts;
    // Reset the usage marks, so that earlier messages keep no link open.
    for (const { peerId } of sessions.ofNodes) dataPlane.guest?.uses(peerId);
    this.sweep(clock.now(), 0);
  }

  sweep(now: number, idleMs: number = FIXED.guestIdleMs): void {
    const { dataPlane, sessionLifecycle, sessions } = this.parts;
    const { guest } = dataPlane;
    for (const [id, at] of this.#missed) {
      if (now - at >= FIXED.guestSkipMissingMs) this.#missed.delete(id);
    }
    const alive = new Set(this.#failed.size > 0 ? this.#alive() : []);
    for (const id of this.#failed) if (!alive.has(id)) this.#failed.delete(id);
    if (!guest || sessionLifecycle.isLeaving) return;
    if (sessions.ofNodes.length === 0) return this.#seek(now);
    this.#tried.clear();
    this.#lost = sessions.ofNodes.map(({ peerId }) => peerId);
    this.#rounds = 0;
    const { usesAll } = guest;
    if (usesAll) this.#openMissing(now);
    for (const session of sessions.ofNodes) {
      if (guest.uses(session.peerId) || usesAll) this.#usedAt.set(session, now);
      else if (now - (this.#usedAt.get(session) ?? session.openedAt) >= idleMs) {
        session.send({ type: 'bye' });
        sessionLifecycle.hangUp(session);
      }
    }
  }

  stop(): void {
    const dialled = [...this.#dials];
    this.#dials.clear();
    for (const [id, abort] of dialled) {
      abort();
      for (const ended of [...this.#waiting]) ended(id);
    }
  }

  /** Dials another node after the last link was lost. The seed charts dial at the same time. */
  #seek(now: number): void {
    const { config, dataPlane, random } = this.parts;
    if (this.#dials.size > 0 || now < this.#nextAt) return;
    const untried = this.#alive().filter((id) => !this.#tried.has(id));
    const others = untried.filter((id) => !this.#lost.includes(id));
    const left = others.length > 0 ? others : untried;
    const next = left[Math.floor(random.float() * left.length)];
    if (next) {
      this.#tried.add(next);
      return this.open(next);
    }
    dataPlane.guest?.alone();
    this.#tried.clear();
    this.#nextAt = now + random.float() * longestDelayMs(config, this.#rounds);
    this.#rounds += 1;
  }

  /** Dials all unlinked live nodes, at most once per `reconnectBaseDelayMs`. */
  #openMissing(now: number): void {
    if (now < this.#nextAt) return;
    this.#nextAt = now + this.parts.config.reconnectBaseDelayMs;
    for (const id of this.#alive()) this.open(id);
  }

  #alive(): readonly NodeId[] {
    const others = this.parts.members.others();
    return others.filter(({ state }) => state === 'alive').map(({ id }) => id);
  }
}
