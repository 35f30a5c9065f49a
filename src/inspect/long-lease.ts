/** Describes a lease that a blocking step has lengthened, for the log and for `doctor`. */
import { namedSteps } from '../errors/steps.ts';

export interface LongLease {
  readonly leaseMs: number;
  readonly blockedMs: number;
  /** The steps that ran during the block, each as `kind/step`. */
  readonly steps: readonly string[];
}

/** Returns three lines: why the lease is longer, what effect that has, and how to fix it. */
export function longLeaseLines({ leaseMs, blockedMs, steps }: LongLease): readonly string[] {
  const seconds = (blockedMs / 1_000).toFixed(1);
  return [
    `the event loop was blocked for ${seconds} s while ${namedSteps(steps)} ran.`,
    `Leases last ${leaseMs / 1_000} s until an hour after the last such block, so the takeover ` +
      'from a failed node takes that long.',
    'Move synchronous work to a worker thread, or set leaseMs. The permits of a cluster-wide ' +
      'limit still expire after its graceMs, so set graceMs to more than the longest block.',
  ];
}

/**
 * The warning of a node whose lease is longer because a step has blocked another node. It repeats
 * the remedy, because the other node may have died, and its log may be lost.
 */
export function adoptedLeaseText(leaseMs: number): string {
  return (
    `a step has blocked another node, so leases last ${leaseMs / 1_000} s, and a takeover may take ` +
    'that long. Move synchronous work to a worker thread, or set leaseMs.'
  );
}
