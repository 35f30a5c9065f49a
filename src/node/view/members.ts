/**
 * Maintains the view (this node's list of the cluster's nodes) from its own sessions and from
 * gossip. It refutes a wrong claim that this node is dead by raising its incarnation, a version
 * number that makes its own entry win. Gossip never makes a node count as connected; it only
 * provides addresses to dial.
 */
import { answersTo, type GossipView, toViewEntry, wholeView } from '../../membership/gossip.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { type RunIdentity, View, type ViewEntry } from '../../membership/view.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';

type Parts = Pick<BaseParts, 'changed' | 'clock' | 'config' | 'peers' | 'reporter' | 'sessions'>;

const YEAR_MS = 31_557_600_000;
/**
 * An incarnation starts as a timestamp. Gossip is ignored if its incarnation is further than this
 * in the future.
 */
const MAX_AHEAD_MS = 10 * YEAR_MS;
/** A floor for the wall clock, in case this machine's clock is not set. */
const OLDEST_DATE = Date.UTC(2026, 0);
/** How far this node may raise its incarnation above the wall-clock time. */
const MAX_OUTLIVED_MS = 2 * MAX_AHEAD_MS;

/** Each eviction searches all tombstones, so only this many are allowed per `EVICTIONS_MS`. */
const MAX_EVICTIONS = 32;
const EVICTIONS_MS = 100;

export interface MembersOwner {
  /**
   * Called when gossip reports a live node without a session. Urgent while this node is joining.
   */
  learned(id: NodeId, isUrgent: boolean): void;
  /** Called when this node has refuted a claim that it is dead. */
  refuted(): void;
  /** Whether a tombstone must stay: the node is connected, or a seed may bring it back. */
  isKept(id: NodeId): boolean;
  /**
   * Called when a node leaves the view. With `isReaped` its tombstone has expired. Otherwise it was
   * evicted for another node, and gossip may bring it back.
   */
  forgotten(id: NodeId, isReaped: boolean): void;
}

export class Members extends Part<Parts> {
  readonly #owner: MembersOwner;
  /** Only this class modifies the view. */
  readonly view = new View(this.parts.config.limits.maxNodes);
  #self: RunIdentity;
  /** The nodes that count as alive without a session, with the time of their last confirmation. */
  readonly #unmet = new Map<NodeId, number>();
  /**
   * The nodes never met, whose names may be invented, with the time until which they are dialled.
   */
  readonly #neverMet = new Map<NodeId, number>();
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

  /**
   * Whether this side of a session starts view exchanges, and is the first to renew its link. A
   * guest always does; between two nodes, the one with the smaller id does.
   */
  initiates({ isGuest, peerId }: Pick<Session, 'isGuest' | 'peerId'>): boolean {
    return !isGuest && (this.parts.config.isGuest || this.#self.id < peerId);
  }

  /** All other nodes except those that left, sorted by id. */
  others(): readonly ViewEntry[] {
    return this.view.entries().filter(({ id, state }) => id !== this.#self.id && state !== 'left');
  }

  #date(): number {
    return Math.max(this.parts.clock.wallNow(), OLDEST_DATE);
  }

  /** Raises this node's incarnation above the one that a peer holds for it. */
  raiseIncarnationAbove(incarnation: number): void {
    if (incarnation < this.#self.incarnation) return;
    // Ignore absurdly high values. Otherwise a malicious peer could push the incarnation beyond the
    // numbers that later runs of this node will use.
    if (incarnation > this.#date() + MAX_OUTLIVED_MS) return;
    this.#self = { ...this.#self, incarnation: incarnation + 1 };
    this.#putSelf();
    this.parts.changed();
  }

  /** Refutes the claim that this run has ended, by raising the incarnation. */
  #refute(incarnation: number): void {
    this.raiseIncarnationAbove(incarnation);
    this.#owner.refuted();
  }

  /** The incarnation that the receiver must exceed to count as alive here, or 0. */
  incarnationToExceed(id: NodeId, uid: string): number {
    const known = this.view.get(id);
    if (!known || (known.uid === uid && known.state === 'alive')) return 0;
    return known.incarnation;
  }

  /** Records an authenticated session, which outweighs any gossip about the node. */
  proven(id: NodeId, uid: string, incarnation: number): void {
    // A new link to the same run does not change whether the node was met.
    const isHeld = this.parts.sessions.with(id)?.peerUid === uid;
    if (!isHeld && !this.#unmet.has(id)) this.unmet(id);
    this.#neverMet.delete(id);
    this.view.put({ id, uid, incarnation, state: 'alive', since: 0 });
    this.parts.changed();
  }

  /** Records a node's first heartbeat. From now on this node detects its failure itself. */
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

  /**
   * Records that a node to which there is no session counts as alive as of now. To keep that up to
   * date, the node is dialled, or peers are asked about it.
   */
  unmet(id: NodeId): void {
    const { clock, config } = this.parts;
    const now = clock.now();
    this.#unmet.set(id, now);
    const isNeverMet = this.#neverMet.has(id);
    if (isNeverMet) this.#neverMet.set(id, now + config.limits.hearsayRetentionMs);
  }

  /** Whether the node has never had a session with this node. */
  isNeverMet(id: NodeId): boolean {
    return this.#neverMet.has(id);
  }

  /**
   * False for a node that this node has never been connected to, once no peer has confirmed it for
   * `hearsayRetentionMs`.
   */
  isWorthDialling(id: NodeId): boolean {
    return this.parts.clock.now() < (this.#neverMet.get(id) ?? Number.POSITIVE_INFINITY);
  }

  /**
   * The nodes that have been alive only by gossip for `limitMs`. If a node dies right after
   * joining, no live node may have met it, and gossip alone would report it as alive forever.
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
   * Makes room for a node in the view, and returns whether there is room. It evicts the oldest
   * tombstone. A node with a session (`isMet`) may also evict a node known only by gossip, or a
   * list of invented names would keep new nodes out. Nodes never met are evicted before unreachable
   * ones.
   */
  makeRoomFor(id: NodeId, isMet: boolean): boolean {
    // Loop, since concurrent handshakes may have overfilled the view by taking the same free slot.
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
    const neverMet = mayGo.filter(({ id }) => this.#neverMet.has(id));
    return oldestOf(neverMet.length > 0 ? neverMet : mayGo);
  }

  #forget(id: NodeId, isReaped: boolean): void {
    this.#unmet.delete(id);
    this.#neverMet.delete(id);
    this.#owner.forgotten(id, isReaped);
  }

  /** Merges the entries of a peer, and returns the answers. */
  receive(chunk: GossipView, isJoining = false): GossipView[] {
    const now = this.parts.clock.now();
    const latest = this.#date() + MAX_AHEAD_MS;
    for (const gossiped of chunk.entries) {
      if (gossiped.state === 'alive' && this.view.holds(gossiped)) continue;
      const entry = gossiped.incarnation <= latest ? toViewEntry(gossiped, now) : null;
      if (entry) this.#mergeClaim(entry, isJoining);
    }
    return chunk.pull ? answersTo(this.view, chunk, now, this.parts.config.limits) : [];
  }

  /** The entries that have changed since these chunks were sent. */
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

  #mergeClaim(entry: ViewEntry, isJoining: boolean): void {
    if (entry.id === this.#self.id) return this.#handleClaimAboutSelf(entry);
    const session = this.parts.sessions.with(entry.id);
    if (session) return this.#mergeClaimAboutPeer(entry, session);
    // Ignore the tombstone of an unknown node, or it would circulate forever.
    if (entry.state !== 'alive' && !this.view.get(entry.id)) return;
    if (entry.state === 'alive' && !this.#hasRoomFor(entry.id)) this.#makeRoom(entry.id);
    const isNeverMet = !this.view.get(entry.id) || this.#neverMet.has(entry.id);
    if (!this.view.merge(entry)) return;
    this.parts.changed();
    this.#unmet.delete(entry.id);
    if (entry.state === 'alive') {
      if (isNeverMet) this.#neverMet.set(entry.id, 0);
      this.unmet(entry.id);
      this.#owner.learned(entry.id, isJoining);
    } else if (entry.state === 'left') this.parts.peers.send(entry.id, { type: 'leave' });
  }

  /**
   * Evicts an entry for a gossiped node, at a limited rate, so that invented names cannot keep this
   * node busy. A real node that is skipped will be gossiped again.
   */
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

  /**
   * Handles a gossip entry about this node. Refutes a wrong `down`, and reports a name conflict if
   * another live run has this node's id.
   */
  #handleClaimAboutSelf(entry: ViewEntry): void {
    const { uid, incarnation } = this.#self;
    if (entry.incarnation < incarnation) return;
    if (entry.uid !== uid) {
      if (entry.state === 'alive') this.parts.reporter.nameConflict(entry.id, 'gossip');
    } else if (entry.state !== 'alive') this.#refute(entry.incarnation);
    else if (entry.incarnation > incarnation) this.raiseIncarnationAbove(entry.incarnation);
  }

  /** Handles a connected peer's report of gossip that this node is dead, or has another run. */
  accused({ uid, incarnation }: Pick<RunIdentity, 'uid' | 'incarnation'>): void {
    if (incarnation < this.#self.incarnation) return;
    if (uid === this.#self.uid) this.#refute(incarnation);
    else this.parts.reporter.nameConflict(this.#self.id, 'gossip');
  }

  /**
   * Merges a gossip entry about a connected node. If the entry contradicts the session, it is sent
   * to that node, so that the node can refute it.
   */
  #mergeClaimAboutPeer(entry: ViewEntry, session: Session): void {
    const { uid, incarnation } = entry;
    const known = this.view.get(entry.id);
    if (known && incarnation < known.incarnation) return;
    // A run that has ended does not compete for the id. It can have the incarnation of the
    // connected run, if both have raised theirs above the same number.
    if (uid !== session.peerUid && entry.state !== 'alive') return;
    if (uid !== session.peerUid || entry.state !== 'alive') {
      session.send({ type: 'accused', uid, incarnation });
    } else if (this.view.merge(entry)) this.parts.changed();
  }

  /** Puts this node into its own view, unless it is a guest: guests are in no view. */
  #putSelf(): void {
    if (!this.parts.config.isGuest) this.view.put({ ...this.#self, state: 'alive', since: 0 });
  }
}

function oldestOf(nodes: readonly Pick<ViewEntry, 'id' | 'since'>[]): NodeId | null {
  const since = Math.min(...nodes.map((node) => node.since));
  return nodes.find((node) => node.since === since)?.id ?? null;
}
