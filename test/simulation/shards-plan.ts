/**
 * Decides for each seed whether the nodes serve shards, and how many keyed requests the shards get.
 */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { pick } from './draw.ts';

export interface ShardsPlan {
  readonly numShards: number;
  /** Mean interval at which a node sends keyed requests. */
  readonly gapMs: number;
  /** Concurrent handlers on a node; further requests wait. */
  readonly maxHandlers: number;
}

/**
 * Every ninth seed has shards, which combines them with every other kind of run. Other seeds get
 * null.
 */
export function shardsPlanOf(
  random: SeededRandom,
  seed: number,
  isFast: boolean,
): ShardsPlan | null {
  if (seed % 9 !== 0) return null;
  const gapMs = pick(random, [20_000, 60_000]);
  return {
    numShards: pick(random, [1, 3, 8]),
    gapMs: isFast ? gapMs / 10 : gapMs,
    maxHandlers: pick(random, [1, 3, 100]),
  };
}
