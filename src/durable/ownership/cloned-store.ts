import { LRUCache } from 'lru-cache';
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';
import type { Peers } from './peers.ts';

/**
 * How long to wait for a peer's lease to appear in this store, before concluding that the peer uses
 * a copy of the database. A node registers its lease before it announces it, so this node's next
 * renewal, which reads all leases, normally shows it.
 */
const GRACE_PERIOD_MS = 10_000;
/**
 * Caps how much each renewal of this node's lease adds to `Claim.waitedMs`, the time for which a
 * peer's lease has been missing from the store. A longer gap between renewals may be an outage of
 * the store, which is no evidence that the peer uses a copy of the database.
 */
const MAX_COUNTED_GAP_MS = 1_500;
/** Maximum number of remembered lease ids. It is far more than the largest cluster has. */
const MAX_SEEN = 10_000;
/**
 * The size limit of the LRU caches below. It uses `maxSize`, because `max` would preallocate memory
 * and so slow down the start of a node.
 */
const SEEN_BOUND = { maxSize: MAX_SEEN, sizeCalculation: () => 1 };

interface Claim {
  /** How long this node has waited for the peer's announced lease to appear in the store. */
  waitedMs: number;
  readonly report: () => void;
}

/**
 * Detects connected nodes that use a copy of this store's database, such as a restored backup. To
 * check that they share a database, nodes compare an id that is stored in it. But a copy has the
 * same id as the original. So the only sign of a copy is that those nodes' leases never appear in
 * this store.
 */
export class ClonedStoreDetector {
  readonly #peers: Pick<Peers, 'has' | 'leaseIdsOf'>;
  /**
   * The leases that this node has ever seen in this store, which prove that their holders use it.
   * Ended leases are kept too, because a peer that cannot reach the store keeps announcing its last
   * lease.
   */
  readonly #seen = new LRUCache<LeaseId, true>(SEEN_BOUND);
  /**
   * The leases of peers that say they cannot reach their store. Such a peer keeps announcing its
   * last lease, which may have ended before this node started. If that lease is missing from this
   * store, it is therefore no evidence that the peer uses a copy of the database.
   */
  readonly #cutOff = new LRUCache<LeaseId, true>(SEEN_BOUND);
  readonly #claims = new Map<string, Claim>();
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(peers: Pick<Peers, 'has' | 'leaseIdsOf'>) {
    this.#peers = peers;
  }

  /**
   * Starts watching a peer that has reported the same store id as this node. Calls `report` if the
   * peer's lease does not appear in this store within `GRACE_PERIOD_MS`.
   */
  expect(node: string, report: () => void): void {
    this.#claims.set(node, { waitedMs: 0, report });
  }

  greeted(leaseId: LeaseId, isAway: boolean): void {
    if (isAway) this.#cutOff.set(leaseId, true);
    else this.#cutOff.delete(leaseId);
  }

  /**
   * Called after each renewal, with all leases of this store. Reports each peer that was passed to
   * `expect` and whose lease has been missing for `GRACE_PERIOD_MS`.
   */
  read(rows: readonly LeaseRow[], nowMs: number): void {
    const elapsedMs = Math.min(MAX_COUNTED_GAP_MS, nowMs - this.#readAtMs);
    this.#readAtMs = nowMs;
    for (const { life } of rows) this.#seen.set(life, true);
    for (const [node, claim] of this.#claims) {
      const leaseIds = this.#peers.leaseIdsOf(node);
      const isUndecidable =
        leaseIds.length === 0 || leaseIds.some((leaseId) => this.#cutOff.has(leaseId));
      claim.waitedMs = isUndecidable ? 0 : claim.waitedMs + elapsedMs;
      if (!this.#peers.has(node) || leaseIds.some((leaseId) => this.#seen.has(leaseId))) {
        this.#claims.delete(node);
      } else if (claim.waitedMs >= GRACE_PERIOD_MS) {
        this.#claims.delete(node);
        claim.report();
      }
    }
  }
}
