/** Decides for each seed whether the nodes serve entities, and how much load the entities get. */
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

/** Simulating a node with entities takes more CPU time, so these clusters are small. */
export const MOST_NODES = 4;

/**
 * A seed has entities if `seed % 23` is one of these 8 values. 23 is a prime, so entities are
 * combined with every feature that another divisor of the seed selects.
 */
const SERVING = new Set([5, 10, 15, 16, 19, 20, 21, 22]);

/**
 * About a third of the seeds have entities. Seeds with ten heartbeats a second (`isFast`) have
 * none, because their runs end before the lease of an unresponsive owner expires.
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
