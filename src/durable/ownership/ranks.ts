/**
 * Which nodes get the shards of a kind while releases are mixed. A node of format 1 gives them to
 * the lives with the highest `version` in the store, and knows nothing else. So a node of format 2
 * writes its version as a rank that is below all of theirs, or above. Powers of two keep it exact.
 */
import type { Life, LifeRow } from '../store/entity-store.ts';

const FACTOR = 2 ** 60;

/** `isUpgraded`: the kind may have records of format 2. A version of 0 takes no shards. */
export function rankOf(version: number, isUpgraded: boolean): number {
  return isUpgraded ? version * FACTOR : version / FACTOR;
}

/** The version behind a rank of any format. */
export function versionOf(rank: number): number {
  if (isOld(rank)) return rank;
  return rank >= FACTOR ? rank / FACTOR : rank * FACTOR;
}

/** The life has format 1, and serves the kind. */
export function isOld(rank: number): boolean {
  return rank >= 1 && rank < FACTOR;
}

/**
 * The lives that may own shards of a kind: they serve its newest version present. `isMarked`: a
 * node of format 2 is known to have had shards of the kind, whatever the ranks say so far.
 */
export function candidatesFor(
  kind: string,
  lives: readonly LifeRow[],
  isMarked = false,
): readonly Life[] {
  const serving = lives.flatMap(({ life, serves }) => {
    const served = serves.find((each) => each.kind === kind);
    return served ? [{ life, rank: served.version }] : [];
  });
  const isUpgraded = isMarked || serving.some(({ rank }) => rank >= FACTOR);
  const ranked = serving.flatMap(({ life, rank }) => {
    if (!isUpgraded || rank >= FACTOR) return { life, rank };
    // The other nodes of format 2 are about to raise their ranks, too.
    return isOld(rank) ? [] : { life, rank: rank * FACTOR * FACTOR };
  });
  const highest = Math.max(...ranked.map(({ rank }) => rank));
  return ranked.filter(({ rank }) => rank === highest).map(({ life }) => life);
}
