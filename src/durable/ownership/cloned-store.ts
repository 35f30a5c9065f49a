import { LRUCache } from 'lru-cache';
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';
import type { Peers } from './peers.ts';

/**
 * How long to wait for a peer's lease to appear in this store. A node registers its lease before it
 * announces it, so the next renewal normally shows it.
 */
const GRACE_PERIOD_MS = 10_000;
/**
 * The longest gap between two lease renewals that counts in full towards `GRACE_PERIOD_MS`. A
 * longer gap counts as this much, because the store may have been unavailable to both nodes during
 * it.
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
 * Detects connected nodes that use a copy of this store's database. A copy has the same store id as
 * the original. So the only sign of a copy is that those nodes' leases never appear in this store.
 */
export class ClonedStoreDetector {
  readonly #peers: Pick<Peers, 'has' | 'leaseIdsOf'>;
  /**
   * The leases that this node has seen in this store. Ended ones are kept, because a peer that
   * cannot reach the store keeps announcing its last lease.
   */
  readonly #seen = new LRUCache<LeaseId, true>(SEEN_BOUND);
  /**
   * The leases of peers that cannot reach their store. If such a lease is missing from this store,
   * that does not prove that the peer uses a copy: the lease may have ended before this node
   * started.
   */
  readonly #cutOff = new LRUCache<LeaseId, true>(SEEN_BOUND);
  readonly #claims = new Map<string, Claim>();
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(peers: Pick<Peers, 'has' | 'leaseIdsOf'>) {
    this.#peers = peers;
  }

  /** Watches a node that claims to use this store. Calls `report` if its lease never appears. */
  expect(node: string, report: () => void): void {
    this.#claims.set(node, { waitedMs: 0, report });
  }

  greeted(leaseId: LeaseId, isAway: boolean): void {
    if (isAway) this.#cutOff.set(leaseId, true);
    else this.#cutOff.delete(leaseId);
  }

  /**
   * Called with the leases that a renewal returned. Reports each watched node whose lease has been
   * missing from them for the whole grace period.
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
