/**
 * Decides which nodes get the shards of a kind in a cluster of mixed releases. A node of storage
 * format 1 simply gives the shards to the leases with the highest `version` in the store. So a
 * format 2 node stores a rank in that field: its version divided by this factor to rank below all
 * format 1 nodes, or multiplied by it to rank above them. A power of two keeps the version exact.
 */
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';

const FACTOR = 2 ** 60;

/**
 * Encodes a version as a rank. `isUpgraded` means that the kind may have records of format 2. A
 * node with version 0 takes no shards.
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
 * `isMarked` means that a format 2 node is known to have owned shards of the kind, even if the
 * ranks do not show that yet.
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
    // The kind is upgraded, so format 1 nodes no longer qualify. A format 2 node with a low rank is
    // about to raise it, so use the raised rank already.
    return isOld(rank) ? [] : { life, rank: rank * FACTOR * FACTOR };
  });
  const highest = Math.max(...ranked.map(({ rank }) => rank));
  return ranked.filter(({ rank }) => rank === highest).map(({ life }) => life);
}
