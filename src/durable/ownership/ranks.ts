/**
 * Decides which nodes get the shards of a kind when old and new releases of chartmesh run together.
 * Old releases write records of storage format 1, and cannot read the format 2 of new releases.
 *
 * A format 1 node gives the shards to the leases with the highest machine `version` in the store.
 * To steer that choice, a format 2 node stores a scaled version in that field, called its rank. The
 * low rank, `version / FACTOR`, is below that of all format 1 nodes, and leaves the shards to them.
 * The high rank, `version * FACTOR`, is above theirs, and keeps the shards from them. `FACTOR` is a
 * power of two, so the scaling loses no precision.
 */
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';

const FACTOR = 2 ** 60;

/**
 * Computes the rank, which a node stores in its lease in place of the machine version. Shards go to
 * the nodes with the highest rank, and a node with version 0 takes none. Pass `isUpgraded` if the
 * kind may have records of storage format 2. The result is then the high rank, which keeps the
 * shards from format 1 nodes, since they could not read those records. Otherwise it is the low
 * rank.
 */
export function rankOf(version: number, isUpgraded: boolean): number {
  return isUpgraded ? version * FACTOR : version / FACTOR;
}

/**
 * The reverse of `rankOf`: returns the machine version for a rank, which is the scaled version that
 * a lease stores. A node of storage format 1 does not scale, so its rank is returned as it is.
 */
export function versionOf(rank: number): number {
  if (isOld(rank)) return rank;
  return rank >= FACTOR ? rank / FACTOR : rank * FACTOR;
}

/**
 * True if the rank (the value in a lease's `version` field) was written by a node of storage format
 * 1 that serves the kind. Such a node writes its plain machine version, such as 3. The scaled rank
 * of a format 2 node is below 1, or at least `FACTOR`.
 */
export function isOld(rank: number): boolean {
  return rank >= 1 && rank < FACTOR;
}

/**
 * The leases that may own shards of a kind: those that serve the kind's newest machine version in
 * the cluster. Pass `isMarked` if a node of storage format 2 is known to have owned shards of the
 * kind. Format 1 nodes cannot read the records that such a node has written, so they are then
 * excluded, whatever their machine version.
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
    // The kind may have records of storage format 2, so leave out the format 1 nodes, which cannot
    // read them. Any other node here is of format 2, and still has the low rank
    // (`version / FACTOR`). Convert that to the high rank (`version * FACTOR`), so that it can be
    // compared with the nodes that have already stored theirs.
    return isOld(rank) ? [] : { life, rank: rank * FACTOR * FACTOR };
  });
  const highest = Math.max(...ranked.map(({ rank }) => rank));
  return ranked.filter(({ rank }) => rank === highest).map(({ life }) => life);
}
