/**
 * Chooses the peers that get the whole view because their digest differs. In each round, a peer
 * gets the view at most once, and the total of entries is limited, though one view always fits. The
 * other peers queue, so that one whose digest always differs cannot starve them.
 *
 * While many nodes join, all digests differ, and each view is outdated at once. Without the limit,
 * a hundred nodes would spend all their time sending views, and take each other for dead.
 */
import type { NodeId } from '../../membership/node-id.ts';
import type { View } from '../../membership/view.ts';

export class ViewOffers {
  readonly #roundMs: number;
  readonly #maxEntries: number;
  #since = Number.NEGATIVE_INFINITY;
  readonly #offeredTo = new Set<NodeId>();
  /** The waiting peers with their last digest, in order of arrival. */
  readonly #waiting = new Map<NodeId, string>();

  constructor(roundMs: number, maxEntries: number) {
    this.#roundMs = roundMs;
    this.#maxEntries = maxEntries;
  }

  get isWanted(): boolean {
    return this.#waiting.size > 0;
  }

  /** Queues a peer whose digest differs, unless it has already got the view in this round. */
  want(now: number, id: NodeId, digest: string): void {
    this.#beginIfDue(now);
    if (!this.#offeredTo.has(id)) this.#waiting.set(id, digest);
  }

  /** The next peer for this view: a connected peer whose digest still differs. */
  next(
    now: number,
    { digest, size }: Pick<View, 'digest' | 'size'>,
    isHere: (id: NodeId) => boolean,
  ): NodeId | null {
    this.#beginIfDue(now);
    const isOver = this.#offeredTo.size > 0 && (this.#offeredTo.size + 1) * size > this.#maxEntries;
    if (isOver) return null;
    for (const [id, theirs] of this.#waiting) {
      this.#waiting.delete(id);
      if (theirs === digest || !isHere(id)) continue;
      this.#offeredTo.add(id);
      return id;
    }
    return null;
  }

  /** Removes a peer from the queue. */
  drop(id: NodeId): void {
    this.#waiting.delete(id);
  }

  #beginIfDue(now: number): void {
    if (now - this.#since < this.#roundMs) return;
    this.#since = now;
    this.#offeredTo.clear();
  }
}
