import { CLUSTER_DEFAULTS } from '../../limits.ts';

/**
 * The fraction of a shard hand-over's timeout that is spent waiting for the entities' running
 * promises to finish. This wait is called the grace period.
 */
export const GRACE_PERIOD_SHARE = 0.5;

/**
 * Timing of shard ownership. `timingFor` applies the option `leaseMs`; only tests change the rest.
 */
export interface OwnershipTiming {
  /** The interval between renewals of this node's lease. */
  readonly renewMs: number;
  /** Other nodes end this node's lease after this time without a renewal. */
  readonly leaseMs: number;
  /** Whether a step that blocks the event loop may lengthen the lease (`lease-duration.ts`). */
  readonly adaptsLease: boolean;
  /**
   * The longest gap between two of this node's own renewals that it considers normal. After a
   * longer gap, it restarts its expiry timers for the other nodes' leases: the store may have been
   * unavailable, so that they could not renew either. For a lease that is longer than the default,
   * the limit grows in proportion.
   */
  readonly gapMs: number;
  /**
   * A shorter expiry time for a node whose address refuses connections: its lease is ended after
   * this time without a renewal.
   */
  readonly suspicionMs: number;
  /**
   * After losing the connection to a peer, a node renews its lease at this shorter interval, to
   * show that it is alive.
   */
  readonly rapidRenewMs: number;
  /** How long a node keeps renewing at the interval `rapidRenewMs`. */
  readonly rapidRenewForMs: number;
  /**
   * How long a free shard is reserved for the node that `preferredSuccessor` picks. After that, any
   * node may claim it.
   */
  readonly successorMs: number;
  /**
   * The interval at which a node of an idle cluster reads the owners of the shards from the store,
   * in case it has missed a message about a change.
   */
  readonly mapMs: number;
  /** The delay before a retry after a store failure. */
  readonly retryMs: number;
  /** The debounce time for rebalancing: changes within it are handled together. */
  readonly debounceMs: number;
  /**
   * How long a hand-over waits for the entities' running promises to finish, unless the kind or the
   * node sets another time.
   */
  readonly gracePeriodMs: number;
  /**
   * The warm-up time of a node. For this long after it joins, the other nodes hand it only one
   * shard, because it is slow until V8 has compiled its code.
   */
  readonly warmMs: number;
  /**
   * How long a hand-over waits for writes in flight. It allows for two statements: one that stores
   * an entity's last event, and one that records that the event's effects have finished.
   */
  readonly finishMs: number;
}

export const OWNERSHIP_TIMING: OwnershipTiming = {
  renewMs: 1_000,
  leaseMs: CLUSTER_DEFAULTS.LEASE_MS,
  adaptsLease: true,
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
 * Returns the timing for a lease duration. A short lease shortens the renewal interval, but a long
 * one does not lengthen it: each renewal also reads the other nodes' leases, which must stay
 * current.
 */
export function timingFor(leaseMs?: number): OwnershipTiming {
  if (leaseMs === undefined) return OWNERSHIP_TIMING;
  const renewMs = Math.min(OWNERSHIP_TIMING.renewMs, leaseMs / RENEWALS_PER_LEASE);
  return { ...OWNERSHIP_TIMING, leaseMs, renewMs, adaptsLease: false };
}
