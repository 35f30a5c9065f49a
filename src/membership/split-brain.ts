/**
 * Split-brain resolution: decides whether a node belongs to the cluster of its store.
 *
 * Two live nodes without a link see the same fault, and only one of them may stop serving. Nodes
 * are therefore ranked, and a node is isolated (`apart`) when it has no link to a live node of
 * higher rank.
 */
import { LISTING } from '../limits.ts';
import type { ListedNode } from '../ports.ts';

/** `joining` means that there is no link yet to a higher-ranked node, which may be dead. */
export type MembershipStatus = 'joining' | 'member' | 'apart';

type Rank = Pick<ListedNode, 'founded' | 'links' | 'since' | 'uid'>;

/**
 * The older cluster wins, so that no number of wrongly configured newcomers can displace it. Within
 * one cluster the larger side of a partition wins, and then the older node.
 */
function outranks(a: Rank, b: Rank): boolean {
  const order = a.founded - b.founded || b.links - a.links || a.since - b.since;
  return order === 0 ? a.uid < b.uid : order < 0;
}

/**
 * A node that serves no kind adds this to its `founded`, and so ranks below all nodes that serve
 * one. It exceeds any date
 * in milliseconds, and the sum is still a safe integer.
 */
const WITHOUT_KINDS = 2 ** 50;

/**
 * The founding time of the node's cluster as the node publishes it, and by which it is ranked. It
 * includes the penalty for serving no kind.
 */
export function rankedFounding(founded: number, servesKinds: boolean): number {
  return servesKinds ? founded : founded + WITHOUT_KINDS;
}

/** The inverse of `rankedFounding`. */
export function foundingOf({ founded }: Pick<Rank, 'founded'>): number {
  return founded % WITHOUT_KINDS;
}

export interface Situation {
  readonly self: Rank;
  /** The store's entries, as last read, of the other nodes to which this node has no link. */
  readonly unlinked: readonly ListedNode[];
  /** Whether the last dial of the node failed in a way that retrying will not fix. */
  readonly refuses: (node: ListedNode) => boolean;
}

interface Watched {
  readonly seen: number;
  /**
   * The node has renewed its entry since the link was lost, which proves that it is still running.
   */
  isAlive: boolean;
  /** When the node was first seen to outrank this one. Null while it does not. */
  outranksSinceMs: number | null;
}

export class SplitBrainResolver {
  status: MembershipStatus = 'joining';
  /** The higher-ranked nodes that have no link to this node and may be alive. */
  outrankingNodes: readonly ListedNode[] = [];
  readonly #graceMs: number;
  #watched: ReadonlyMap<string, Watched> = new Map();
  #readAtMs: number | null = null;
  /** When reading the store resumed after the last outage. */
  #resumedAtMs = Number.NEGATIVE_INFINITY;

  /** `graceMs` is how long a link may be missing before this node is isolated. */
  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /**
   * Whether this node gives way to a higher-ranked node to which it has no link. Other nodes ignore
   * a yielding node in the ranking. So a member does not yield to a node that may just have died,
   * because a lower-ranked third node could then take its rank.
   */
  get yields(): boolean {
    const isAlive = ({ uid }: ListedNode) => this.#watched.get(uid)?.isAlive === true;
    return this.status === 'member'
      ? this.outrankingNodes.some(isAlive)
      : this.outrankingNodes.length > 0;
  }

  /** Records a successful read of the store. */
  read(nowMs: number): void {
    if (this.#readAtMs !== null && !this.#isCurrent(nowMs)) this.#resumedAtMs = nowMs;
    this.#readAtMs = nowMs;
  }

  /** Gives each missing link the whole grace period again. */
  restartGrace(): void {
    for (const watch of this.#watched.values()) watch.outranksSinceMs = null;
  }

  judge({ self, unlinked, refuses }: Situation, nowMs: number): void {
    const isCurrent = this.#isCurrent(nowMs);
    // After a store outage, all entries look stale until their nodes have renewed them.
    const isAgeReliable = this.status !== 'apart' || nowMs - this.#resumedAtMs >= LISTING.deadMs;
    const watched = new Map<string, Watched>();
    const outranking: ListedNode[] = [];
    let isOverdue = false;
    let areAllRefusing = true;
    for (const node of unlinked) {
      const { seen, uid, ageMs } = node;
      const watch = this.#watched.get(uid) ?? { seen, isAlive: false, outranksSinceMs: null };
      watched.set(uid, watch);
      watch.isAlive ||= seen !== watch.seen;
      const mayLive = watch.isAlive
        ? ageMs < LISTING.deadMs || !isAgeReliable
        : ageMs < LISTING.freshMs;
      if (!mayLive || node.yields || !outranks(node, self)) {
        watch.outranksSinceMs = null;
        continue;
      }
      outranking.push(node);
      watch.outranksSinceMs ??= nowMs;
      isOverdue ||= watch.isAlive && nowMs - watch.outranksSinceMs >= this.#graceMs;
      areAllRefusing &&= watch.isAlive && refuses(node);
    }
    this.#watched = watched;
    this.outrankingNodes = outranking;
    const isRefused = this.status === 'joining' && areAllRefusing;
    if (outranking.length === 0) this.status = 'member';
    else if (isCurrent && (isOverdue || isRefused)) this.status = 'apart';
  }

  #isCurrent(nowMs: number): boolean {
    return this.#readAtMs !== null && nowMs - this.#readAtMs < LISTING.freshMs;
  }
}
