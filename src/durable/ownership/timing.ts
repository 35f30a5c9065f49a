import { CLUSTER_DEFAULTS } from '../../limits.ts';

/** The part of a time limit for hand-overs that running promises get. */
export const PATIENCE_SHARE = 0.5;

/** The times of ownership. `timingFor` applies the option `leaseMs`; only tests change the rest. */
export interface OwnershipTiming {
  /** Between two renewals of this node's life. */
  readonly renewMs: number;
  /** Other nodes end this node's life after this time without a renewal. */
  readonly leaseMs: number;
  /**
   * A longer gap between this node's own renewals means that the store or this node was away. The
   * leases of all other lives then start anew, since older observations prove nothing. A lease
   * above the default tolerates a gap that is longer in proportion.
   */
  readonly gapMs: number;
  /** After a life's address refused connections, its beat must stand still for this time. */
  readonly graceMs: number;
  /**
   * After the loss of a session a node renews every `hurryMs` for `hurryForMs`, as a sign of life.
   */
  readonly hurryMs: number;
  readonly hurryForMs: number;
  /**
   * A free shard waits this long for the node with the highest score. Then any node may claim it.
   */
  readonly heirMs: number;
  /** Between two looks at the map in an idle cluster, to make up for lost messages. */
  readonly mapMs: number;
  /** Until the next attempt after a failure of the store. */
  readonly retryMs: number;
  /** Changes within this time are considered together. */
  readonly gatherMs: number;
  /**
   * The time for running promises in a hand-over, unless the kind or the node has another limit.
   */
  readonly patienceMs: number;
  /** A node that has just started gets only its first shards within this time. */
  readonly warmMs: number;
  /**
   * The time for running writes in a hand-over. The last event and the end of its effects take two
   * statements.
   */
  readonly finishMs: number;
}

export const OWNERSHIP_TIMING: OwnershipTiming = {
  renewMs: 1_000,
  leaseMs: CLUSTER_DEFAULTS.LEASE_MS,
  gapMs: 1_500,
  graceMs: 200,
  hurryMs: 60,
  hurryForMs: 1_000,
  heirMs: 600,
  mapMs: 30_000,
  retryMs: 200,
  gatherMs: 10,
  patienceMs: 5_000,
  warmMs: 500,
  finishMs: 2_500,
};

const RENEWALS_PER_LEASE = 4;

/** A long lease is renewed as often as the default one: renewals also read the other leases. */
export function timingFor(leaseMs = OWNERSHIP_TIMING.leaseMs): OwnershipTiming {
  const renewMs = Math.min(OWNERSHIP_TIMING.renewMs, leaseMs / RENEWALS_PER_LEASE);
  return { ...OWNERSHIP_TIMING, leaseMs, renewMs };
}
