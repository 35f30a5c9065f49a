/**
 * Keeps the view correct, from first-hand knowledge, gossip and the claims about this node. Gossip
 * never connects nodes; it only provides addresses to dial.
 */
import { answersTo, type GossipView, toViewEntry, wholeView } from '../../membership/gossip.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { type RunIdentity, View, type ViewEntry } from '../../membership/view.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';

type Parts = Pick<BaseParts, 'changed' | 'clock' | 'config' | 'peers' | 'reporter' | 'sessions'>;

const YEAR_MS = 31_557_600_000;
/** An incarnation starts as a date in milliseconds. Incarnations further ahead are ignored. */
const MAX_AHEAD_MS = 10 * YEAR_MS;
/** No correct clock is earlier. */
const OLDEST_DATE = Date.UTC(2026, 0);
/** How far this node may raise its incarnation above the date. */
const MAX_OUTLIVED_MS = 2 * MAX_AHEAD_MS;

/** Each eviction searches all tombstones, so only this many are allowed per `EVICTIONS_MS`. */
const MAX_EVICTIONS = 32;
const EVICTIONS_MS = 100;

export interface MembersOwner {
  /** A node is alive by hearsay and not connected. Urgent while this node joins. */
  learned(id: NodeId, isUrgent: boolean): void;
  /** This node was claimed to be dead, and has refuted the claim. */
  refuted(): void;
  /** Whether a tombstone must stay: the node is connected, or a seed may bring it back. */
  isKept(id: NodeId): boolean;
  /**
   * The tombstone of the node has been reaped after its time. Or else the node has given its slot
   * to another one, and hearsay may bring it back.
   */
  forgotten(id: NodeId, isReaped: boolean): void;
}

export class Members extends Part<Parts> {
  readonly #owner: MembersOwner;
  /** Others only read it. */
  readonly view = new View(this.parts.config.limits.maxNodes);
  #self: RunIdentity;
  /** Nodes alive only by hearsay, or reached only by their peers after a lost link; since when. */
  readonly #unmet = new Map<NodeId, number>();
  /** Nodes never met, whose names may be invented, with the time at which their dials end. */
  readonly #strangers = new Map<NodeId, number>();
  #evictions = 0;
  #evictingSince = Number.NEGATIVE_INFINITY;

  constructor(parts: Parts, self: RunIdentity, owner: MembersOwner) {
    super(parts);
    this.#owner = owner;
    this.#self = self;
    this.#putSelf();
  }

  get self(): RunIdentity {
    return this.#self;
  }

  /** Whether this node begins an exchange or a renewal. A guest does, else the smaller id. */
  begins({ isGuest, peerId }: Pick<Session, 'isGuest' | 'peerId'>): boolean {
    return !isGuest && (this.parts.config.isGuest || this.#self.id < peerId);
  }

  /** All other nodes except those that left, sorted by id. */
  others(): readonly ViewEntry[] {
    return this.view.entries().filter(({ id, state }) => id !== this.#self.id && state !== 'left');
  }

  #date(): number {
    return Math.max(this.parts.clock.wallNow(), OLDEST_DATE);
  }

  /** Raises the own incarnation above a higher one that a peer knows. */
  outlive(incarnation: number): void {
    if (incarnation < this.#self.incarnation) return;
    // A liar must not use up the numbers of later runs.
    if (incarnation > this.#date() + MAX_OUTLIVED_MS) return;
    this.#self = { ...this.#self, incarnation: incarnation + 1 };
    this.#putSelf();
    this.parts.changed();
  }

  /** Answers the claim that this run has ended. */
  #refute(incarnation: number): void {
    this.outlive(incarnation);
    this.#owner.refuted();
  }

  /** The incarnation that the receiver must exceed to count as alive here, or 0. */
  heldAgainst(id: NodeId, uid: string): number {
    const known = this.view.get(id);
    if (!known || (known.uid === uid && known.state === 'alive')) return 0;
    return known.incarnation;
  }

  /** Stores a proven session, the best evidence about a node. */
  proven(id: NodeId, uid: string, incarnation: number): void {
    // A new link to the same run does not change whether the node was met.
    const isHeld = this.parts.sessions.with(id)?.peerUid === uid;
    if (!isHeld && !this.#unmet.has(id)) this.unmet(id);
    this.#strangers.delete(id);
    this.view.put({ id, uid, incarnation, state: 'alive', since: 0 });
    this.parts.changed();
  }

  /** The node has greeted. From here on this node notices its end. */
  met(id: NodeId): void {
    this.#unmet.delete(id);
  }

  /** Stores the incarnation reported by the node itself, which may have grown. */
  updateIncarnation(id: NodeId, uid: string, incarnation: number): void {
    const known = this.view.get(id);
    if (known?.uid === uid && known.state === 'alive' && known.incarnation >= incarnation) return;
    if (known && known.uid === uid && known.incarnation > incarnation) return;
    this.view.put({ id, uid, incarnation, state: 'alive', since: 0 });
    this.parts.changed();
  }

  /** Stores the end of a session, with a goodbye (`left`) or without (`down`). */
  lost(id: NodeId, state: 'down' | 'left'): void {
    const known = this.view.get(id);
    this.#unmet.delete(id);
    if (!known) return;
    this.view.put({ ...known, state, since: this.parts.clock.now() });
    this.parts.changed();
  }

  /** The node is not connected, but alive by hearsay. This node will dial it, or ask about it. */
  unmet(id: NodeId): void {
    const { clock, config } = this.parts;
    const now = clock.now();
    this.#unmet.set(id, now);
    const isStranger = this.#strangers.has(id);
    if (isStranger) this.#strangers.set(id, now + config.limits.hearsayRetentionMs);
  }

  /** Whether the node has never had a session with this node. */
  isStranger(id: NodeId): boolean {
    return this.#strangers.has(id);
  }

  /** False for a stranger that no node has confirmed for `hearsayRetentionMs`. */
  isWorthDialling(id: NodeId): boolean {
    return this.parts.clock.now() < (this.#strangers.get(id) ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Returns the nodes alive only by hearsay for `limitMs`. If a node dies young, perhaps no living
   * node has met it. Gossip would then report it as alive for ever.
   */
  doubtful(limitMs: number): readonly ViewEntry[] {
    const now = this.parts.clock.now();
    return [...this.#unmet].flatMap(([id, since]) => {
      const entry = this.view.get(id);
      return entry?.state === 'alive' && now - since >= limitMs ? [entry] : [];
    });
  }

  #hasRoomFor(id: NodeId): boolean {
    return this.view.get(id) !== undefined || this.view.size < this.parts.config.limits.maxNodes;
  }

  /**
   * Whether one more node may be known. If necessary the oldest tombstone goes. A node with a
   * session (`isMet`) may also replace a node known only by hearsay, or a list of invented names
   * would keep new nodes out. Names never met go first, before nodes that cannot be reached for a
   * while.
   */
  makeRoomFor(id: NodeId, isMet: boolean): boolean {
    // Simultaneous handshakes may have seen the same free slot. Then several nodes go.
    while (!this.#hasRoomFor(id)) {
      const goes = this.#oldestTombstone() ?? (isMet ? this.#oldestHearsay() : null);
      if (goes === null) return false;
      this.view.delete(goes);
      this.#forget(goes, false);
    }
    return true;
  }

  #oldestTombstone(): NodeId | null {
    let oldest: ViewEntry | null = null;
    for (const entry of this.view.tombstones()) {
      const { id, since } = entry;
      const isOlder = !oldest || since < oldest.since || (since === oldest.since && id < oldest.id);
      if (isOlder && !this.#owner.isKept(id)) oldest = entry;
    }
    return oldest?.id ?? null;
  }

  #oldestHearsay(): NodeId | null {
    const unmet = [...this.#unmet].map(([id, since]) => ({ id, since }));
    const mayGo = unmet.filter(({ id }) => !this.#owner.isKept(id));
    const neverMet = mayGo.filter(({ id }) => this.#strangers.has(id));
    return oldestOf(neverMet.length > 0 ? neverMet : mayGo);
  }

  #forget(id: NodeId, isReaped: boolean): void {
    this.#unmet.delete(id);
    this.#strangers.delete(id);
    this.#owner.forgotten(id, isReaped);
  }

  /** Merges the entries of a peer, and returns the answers. */
  receive(chunk: GossipView, isJoining = false): GossipView[] {
    const now = this.parts.clock.now();
    const latest = this.#date() + MAX_AHEAD_MS;
    for (const gossiped of chunk.entries) {
      if (gossiped.state === 'alive' && this.view.holds(gossiped)) continue;
      const entry = gossiped.incarnation <= latest ? toViewEntry(gossiped, now) : null;
      if (entry) this.#weigh(entry, isJoining);
    }
    return chunk.pull ? answersTo(this.view, chunk, now, this.parts.config.limits) : [];
  }

  /** The news since these chunks were sent. */
  newsSince(sent: readonly GossipView[]): GossipView[] {
    const now = this.parts.clock.now();
    return sent.flatMap((chunk) => answersTo(this.view, chunk, now, this.parts.config.limits));
  }

  whole(pull: boolean): GossipView[] {
    return wholeView(this.view, this.parts.clock.now(), this.parts.config.limits, pull);
  }

  /** Forgets old tombstones. */
  reap(): void {
    const isKept = (id: NodeId) => this.#owner.isKept(id);
    const reaped = this.view.reap(this.parts.clock.now(), this.parts.config.limits, isKept);
    if (reaped.length > 0) this.parts.changed();
    for (const { id } of reaped) this.#forget(id, true);
  }

  #weigh(entry: ViewEntry, isJoining: boolean): void {
    if (entry.id === this.#self.id) return this.#answerFor(entry);
    const session = this.parts.sessions.with(entry.id);
    if (session) return this.#weighAgainstSession(entry, session);
    // A tombstone of an unknown node protects nothing here, and would circulate for ever.
    if (entry.state !== 'alive' && !this.view.get(entry.id)) return;
    if (entry.state === 'alive' && !this.#hasRoomFor(entry.id)) this.#makeRoom(entry.id);
    const isStranger = !this.view.get(entry.id) || this.#strangers.has(entry.id);
    if (!this.view.merge(entry)) return;
    this.parts.changed();
    this.#unmet.delete(entry.id);
    if (entry.state === 'alive') {
      if (isStranger) this.#strangers.set(entry.id, 0);
      this.unmet(entry.id);
      this.#owner.learned(entry.id, isJoining);
    } else if (entry.state === 'left') this.parts.peers.send(entry.id, { type: 'leave' });
  }

  /** Limits evictions, so invented names cannot keep this node busy. Gossip repeats real names. */
  #makeRoom(id: NodeId): void {
    const now = this.parts.clock.now();
    if (now - this.#evictingSince >= EVICTIONS_MS) {
      this.#evictingSince = now;
      this.#evictions = 0;
    }
    if (this.#evictions >= MAX_EVICTIONS) return;
    this.#evictions += 1;
    this.makeRoomFor(id, false);
  }

  /** Handles a claim about this node. Refutes a wrong `down`, and reports another run. */
  #answerFor(entry: ViewEntry): void {
    const { uid, incarnation } = this.#self;
    if (entry.incarnation < incarnation) return;
    if (entry.uid !== uid) {
      if (entry.state === 'alive') this.parts.reporter.nameConflict(entry.id, 'gossip');
    } else if (entry.state !== 'alive') this.#refute(entry.incarnation);
    else if (entry.incarnation > incarnation) this.outlive(entry.incarnation);
  }

  /**
   * A peer has received gossip that this node, to which it is connected, is dead or has another
   * run.
   */
  accused({ uid, incarnation }: Pick<RunIdentity, 'uid' | 'incarnation'>): void {
    if (incarnation < this.#self.incarnation) return;
    if (uid === this.#self.uid) this.#refute(incarnation);
    else this.parts.reporter.nameConflict(this.#self.id, 'gossip');
  }

  /** A claim other than `alive` about a connected node goes to the accused node. */
  #weighAgainstSession(entry: ViewEntry, session: Session): void {
    const { uid, incarnation } = entry;
    const known = this.view.get(entry.id);
    if (known && incarnation < known.incarnation) return;
    if (uid !== session.peerUid || entry.state !== 'alive') {
      session.send({ type: 'accused', uid, incarnation });
    } else if (this.view.merge(entry)) this.parts.changed();
  }

  /** A guest is in no view, also not in its own. */
  #putSelf(): void {
    if (!this.parts.config.isGuest) this.view.put({ ...this.#self, state: 'alive', since: 0 });
  }
}

function oldestOf(nodes: readonly Pick<ViewEntry, 'id' | 'since'>[]): NodeId | null {
  const since = Math.min(...nodes.map((node) => node.since));
  return nodes.find((node) => node.since === since)?.id ?? null;
}
