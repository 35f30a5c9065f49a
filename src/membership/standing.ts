/**
 * Whether a node belongs to the cluster of its store.
 *
 * Two living nodes without a link see the same fault, and only one of them may stop serving. So the
 * nodes have ranks, and a node is apart when it lacks the link to a living node of a higher rank.
 */
import { LISTING } from '../limits.ts';
import type { ListedNode } from '../ports.ts';

/** `joining`: a node of a higher rank has no link yet, and may be dead. */
export type Standing = 'joining' | 'member' | 'apart';

type Rank = Pick<ListedNode, 'founded' | 'links' | 'since' | 'uid'>;

/**
 * The older cluster wins, so that no number of wrongly configured newcomers can displace it. Within
 * one cluster the larger side of a partition wins, and then the older node.
 */
function outranks(a: Rank, b: Rank): boolean {
  const order = a.founded - b.founded || b.links - a.links || a.since - b.since;
  return order === 0 ? a.uid < b.uid : order < 0;
}

export interface Situation {
  readonly self: Rank;
  /** The other entries at the last reading, without those of the nodes that have a link. */
  readonly unlinked: readonly ListedNode[];
  /** Whether the last dial of the node has failed in a way that waiting does not mend. */
  readonly refuses: (node: ListedNode) => boolean;
}

interface Watched {
  readonly seen: number;
  /** The node has renewed its entry while it had no link, so it has not died with the link. */
  isAlive: boolean;
  /** Null while the node is no rival. */
  rivalSinceMs: number | null;
}

export class StandingJudge {
  standing: Standing = 'joining';
  /** The nodes of a higher rank that have no link and may be alive. */
  rivals: readonly ListedNode[] = [];
  readonly #graceMs: number;
  #watched: ReadonlyMap<string, Watched> = new Map();
  #readAtMs: number | null = null;
  /** The first reading after the last gap between two readings. */
  #resumedAtMs = Number.NEGATIVE_INFINITY;

  /** `graceMs`: how long a link may be missing without consequences. */
  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** A member does not give way to a node that may just have died: a third one could move up. */
  get yields(): boolean {
    const isAlive = ({ uid }: ListedNode) => this.#watched.get(uid)?.isAlive === true;
    return this.standing === 'member' ? this.rivals.some(isAlive) : this.rivals.length > 0;
  }

  /** The store has answered. */
  read(nowMs: number): void {
    if (this.#readAtMs !== null && !this.#isCurrent(nowMs)) this.#resumedAtMs = nowMs;
    this.#readAtMs = nowMs;
  }

  judge({ self, unlinked, refuses }: Situation, nowMs: number): void {
    const isCurrent = this.#isCurrent(nowMs);
    // After an outage of the store all entries are old, until their nodes have renewed them.
    const isAgeTelling = this.standing !== 'apart' || nowMs - this.#resumedAtMs >= LISTING.deadMs;
    const watched = new Map<string, Watched>();
    const rivals: ListedNode[] = [];
    let isOverdue = false;
    let areAllRefusing = true;
    for (const node of unlinked) {
      const { seen, uid, ageMs } = node;
      const watch = this.#watched.get(uid) ?? { seen, isAlive: false, rivalSinceMs: null };
      watched.set(uid, watch);
      watch.isAlive ||= seen !== watch.seen;
      const mayLive = watch.isAlive
        ? ageMs < LISTING.deadMs || !isAgeTelling
        : ageMs < LISTING.freshMs;
      if (!mayLive || node.yields || !outranks(node, self)) {
        watch.rivalSinceMs = null;
        continue;
      }
      rivals.push(node);
      watch.rivalSinceMs ??= nowMs;
      isOverdue ||= watch.isAlive && nowMs - watch.rivalSinceMs >= this.#graceMs;
      areAllRefusing &&= watch.isAlive && refuses(node);
    }
    this.#watched = watched;
    this.rivals = rivals;
    const isRefused = this.standing === 'joining' && areAllRefusing;
    if (rivals.length === 0) this.standing = 'member';
    else if (isCurrent && (isOverdue || isRefused)) this.standing = 'apart';
  }

  #isCurrent(nowMs: number): boolean {
    return this.#readAtMs !== null && nowMs - this.#readAtMs < LISTING.freshMs;
  }
}
