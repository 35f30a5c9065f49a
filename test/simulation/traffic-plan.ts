/** How much traffic there is between actors in one seed. */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { pick } from './draw.ts';

export interface TrafficPlan {
  /** Mean interval at which a node sends. */
  readonly gapMs: number;
  /** Whether a node fills the queue of each link that is being replaced. */
  readonly fillsOldLinks?: boolean;
}

/** The traffic of the seeds whose links are replaced again and again. */
export const ROTATING_TRAFFIC: TrafficPlan = { gapMs: 4_000, fillsOldLinks: true };

export function trafficOf(random: SeededRandom, isFast: boolean): TrafficPlan {
  const gapMs = pick(random, [4_000, 10_000, 30_000]);
  return { gapMs: isFast ? gapMs / 10 : gapMs };
}
