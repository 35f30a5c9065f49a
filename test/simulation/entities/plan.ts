/** Whether nodes serve entities in one seed, and how much load these get. */
import type { SeededRandom } from '../../../src/testing/clock/random.ts';
import { pick, whole } from '../draw.ts';

export interface EntitiesPlan {
  /** The number of entities. Each sends messages to the next one. */
  readonly keys: number;
  /** Mean interval at which a node sends events. */
  readonly gapMs: number;
  /** An idle entity is passivated after this time. */
  readonly idleMs: number;
}

/** Nodes cost more with entities, so these clusters are small. */
export const MOST_NODES = 4;

/** 8 of 23. The divisor is a prime, so entities meet every feature that other divisors choose. */
const SERVING = new Set([5, 10, 15, 16, 19, 20, 21, 22]);

/**
 * A third of the seeds have entities. Seeds with ten heartbeats a second have none, since they end
 * before the lease of a silent owner does.
 */
export function hasEntities(seed: number, isFast: boolean): boolean {
  return SERVING.has(seed % 23) && !isFast;
}

export function entitiesPlanOf(random: SeededRandom): EntitiesPlan {
  return {
    keys: whole(random, 1, 4),
    gapMs: pick(random, [4_000, 10_000]),
    idleMs: pick(random, [500, 3_000, 60_000]),
  };
}
