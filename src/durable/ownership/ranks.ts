/**
 * Decides which nodes get the shards of a kind when old and new releases of chartmesh run together.
 *
 * A node of storage format 1 gives the shards to the leases with the highest `version` in the
 * store. To steer that choice, a format 2 node stores a scaled version in that field, called its
 * rank. Dividing by this factor ranks the node below all format 1 nodes, and multiplying ranks it
 * above them. The factor is a power of two, so the scaling loses no precision.
 */
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';

const FACTOR = 2 ** 60;

/**
 * Computes the rank that a node stores in its lease: the machine version, scaled by `FACTOR`.
 * Shards go to the nodes with the highest rank, and a node with version 0 takes none. `isUpgraded`
 * means that the kind may have records of storage format 2. The rank must then exceed that of every
 * format 1 node, which could not read those records.
 */
export function rankOf(version: number, isUpgraded: boolean): number {
  return isUpgraded ? version * FACTOR : version / FACTOR;
}

/**
 * Returns the machine version that is encoded in a lease's `version` field (its rank), whichever
 * storage format the node has.
 */
export function versionOf(rank: number): number {
  if (isOld(rank)) return rank;
  return rank >= FACTOR ? rank / FACTOR : rank * FACTOR;
}

/**
 * True if this value of a lease's `version` field (its rank) comes from a node of storage format 1
 * that serves the kind. Such a node stores its version unscaled.
 */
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
    // The kind may have records of storage format 2, so format 1 nodes no longer qualify. A format
    // 2 node may still have the low rank that let those nodes go first. It is about to store the
    // high rank, so use that one now.
    return isOld(rank) ? [] : { life, rank: rank * FACTOR * FACTOR };
  });
  const highest = Math.max(...ranked.map(({ rank }) => rank));
  return ranked.filter(({ rank }) => rank === highest).map(({ life }) => life);
}
