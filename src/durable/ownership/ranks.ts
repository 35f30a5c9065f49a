/**
 * Decides which nodes get the shards of a kind in a cluster of mixed releases.
 *
 * A node of storage format 1 gives the shards to the leases with the highest `version` in the
 * store. To steer that choice, a format 2 node stores a scaled version in that field, called its
 * rank. Dividing by this factor ranks the node below all format 1 nodes, and multiplying ranks it
 * above them. The factor is a power of two, so the scaling loses no precision.
 */
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';

const FACTOR = 2 ** 60;

/**
 * Scales a machine version to the rank that is stored in the lease. `isUpgraded` means that the
 * kind may have records of format 2, so the rank must exceed that of every format 1 node. A node
 * with version 0 takes no shards.
 */
export function rankOf(version: number, isUpgraded: boolean): number {
  return isUpgraded ? version * FACTOR : version / FACTOR;
}

/** Decodes the version from a rank of either format. */
export function versionOf(rank: number): number {
  if (isOld(rank)) return rank;
  return rank >= FACTOR ? rank / FACTOR : rank * FACTOR;
}

/** True if the rank belongs to a format 1 node that serves the kind. */
export function isOld(rank: number): boolean {
  return rank >= 1 && rank < FACTOR;
}

/**
 * The leases that may own shards of a kind: those that serve its newest version in the cluster.
 * `isMarked` means that a format 2 node is known to have owned shards of the kind. Format 1 nodes
 * are then excluded, whatever versions the leases show.
 */
export function candidatesFor(
  kind: string,
  leases: readonly LeaseRow[],
  isMarked = false,
): readonly LeaseId[] {
  const serving = leases.flatMap(({ life, serves }) => {
    const served = serves.find((each) => each.kind === kind);
    return served ? [{ life, rank: served.version }] : [];
  });
  const isUpgraded = isMarked || serving.some(({ rank }) => rank >= FACTOR);
  const ranked = serving.flatMap(({ life, rank }) => {
    if (!isUpgraded || rank >= FACTOR) return { life, rank };
    // The kind may have records of format 2, so format 1 nodes no longer qualify. A format 2 node
    // that still ranks below them is about to raise its rank, so use the raised rank now.
    return isOld(rank) ? [] : { life, rank: rank * FACTOR * FACTOR };
  });
  const highest = Math.max(...ranked.map(({ rank }) => rank));
  return ranked.filter(({ rank }) => rank === highest).map(({ life }) => life);
}
