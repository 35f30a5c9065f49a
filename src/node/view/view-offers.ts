/**
 * Chooses the peers that get the whole view because their digest differs. In a round, each peer
 * gets the view at most once, and all together a limited number of entries, but at least one view.
 * The rest wait in a queue, so a peer whose digest always differs cannot block them.
 *
 * While many nodes join, all digests differ, and each view is outdated at once. Without the limit,
 * a hundred nodes had time only for sending views, and took each other for dead.
 */
import type { NodeId } from '../../membership/node-id.ts';
import type { View } from '../../membership/view.ts';

export class ViewOffers {
  readonly #roundMs: number;
  readonly #maxEntries: number;
  #since = Number.NEGATIVE_INFINITY;
  readonly #offeredTo = new Set<NodeId>();
  /** By peer, with its last digest. The longest wait comes first. */
  readonly #waiting = new Map<NodeId, string>();

  constructor(roundMs: number, maxEntries: number) {
    this.#roundMs = roundMs;
    this.#maxEntries = maxEntries;
  }

  get isWanted(): boolean {
    return this.#waiting.size > 0;
  }

  /** A peer's digest differs. The peer gets the view in its turn, at most once per round. */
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

  /** The peer is gone, and waits no longer. */
  drop(id: NodeId): void {
    this.#waiting.delete(id);
  }

  #beginIfDue(now: number): void {
    if (now - this.#since < this.#roundMs) return;
    this.#since = now;
    this.#offeredTo.clear();
  }
}
