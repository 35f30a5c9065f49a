import { CLUSTER_DEFAULTS } from '../../limits.ts';

/** The fraction of a hand-over timeout that running promises get as their grace period. */
export const GRACE_PERIOD_SHARE = 0.5;

/**
 * Timing of shard ownership. `timingFor` applies the option `leaseMs`; only tests change the rest.
 */
export interface OwnershipTiming {
  /** The interval between renewals of this node's lease. */
  readonly renewMs: number;
  /** Other nodes end this node's lease after this time without a renewal. */
  readonly leaseMs: number;
  /**
   * If this node's own renewals are further apart than this, the store or this node was
   * unavailable. This node then restarts its expiry timers for all other leases, because it could
   * not observe their renewals. A lease longer than the default tolerates a proportionally longer
   * gap.
   */
  readonly gapMs: number;
  /**
   * If a holder's address refuses connections, its lease is ended after this time without renewal.
   */
  readonly suspicionMs: number;
  /**
   * After losing a session, a node renews every `rapidRenewMs` for `rapidRenewForMs`, to show that
   * it is alive.
   */
  readonly rapidRenewMs: number;
  readonly rapidRenewForMs: number;
  /** How long a free shard is reserved for its preferred successor. Then any node may claim it. */
  readonly successorMs: number;
  /**
   * The interval for polling the shard map in an idle cluster, which makes up for lost messages.
   */
  readonly mapMs: number;
  /** The delay before a retry after a store failure. */
  readonly retryMs: number;
  /** The debounce time for rebalancing: changes within it are handled together. */
  readonly debounceMs: number;
  /**
   * The grace period for running promises in a hand-over, unless the kind or the node sets another.
   */
  readonly gracePeriodMs: number;
  /** For this long after it joins, a node is handed only one shard, while V8 compiles its code. */
  readonly warmMs: number;
  /**
   * How long a hand-over waits for writes in flight. It allows for two statements: one for the last
   * event, and one to record that its effects have finished.
   */
  readonly finishMs: number;
}

export const OWNERSHIP_TIMING: OwnershipTiming = {
  renewMs: 1_000,
  leaseMs: CLUSTER_DEFAULTS.LEASE_MS,
  gapMs: 1_500,
  suspicionMs: 200,
  rapidRenewMs: 60,
  rapidRenewForMs: 1_000,
  successorMs: 600,
  mapMs: 30_000,
  retryMs: 200,
  debounceMs: 10,
  gracePeriodMs: 5_000,
  warmMs: 500,
  finishMs: 2_500,
};

const RENEWALS_PER_LEASE = 4;

/**
 * The timing for a lease duration. A long lease is renewed as often as the default one, because
 * each renewal also reads the leases of the other nodes.
 */
export function timingFor(leaseMs = OWNERSHIP_TIMING.leaseMs): OwnershipTiming {
  const renewMs = Math.min(OWNERSHIP_TIMING.renewMs, leaseMs / RENEWALS_PER_LEASE);
  return { ...OWNERSHIP_TIMING, leaseMs, renewMs };
}
