/** Chooses the `limits` option of the simulated nodes for each seed. */
import { LIMITS } from '../../src/limits.ts';
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { pick, whole } from './draw.ts';

export interface PlanLimits {
  readonly maxDials: number;
  readonly maxControlQueueBytes: number;
  readonly leftRetentionMs: number;
  readonly downRetentionMs: number;
  readonly hearsayRetentionMs: number;
  readonly fullSyncIntervalMs: number;
  readonly secretGraceMs: number;
  readonly maxHelloEntries: number;
  readonly maxOfferedEntries: number;
  readonly maxDataQueueBytes: number;
  readonly maxPendingAsks: number;
  readonly maxMailbox: number;
  readonly maxActors: number;
}

/** Some seeds get small limits, so that they are reached. */
export function limitsOf(random: SeededRandom, seed: number, isFast: boolean): PlanLimits {
  const retentionMs = isFast ? 10_000 : pick(random, [30_000, 60_000, 600_000]);
  const drawn = {
    maxDials: pick(random, [1, 2, 8]),
    maxControlQueueBytes: pick(random, [100, 262_144]),
    leftRetentionMs: retentionMs,
    downRetentionMs: 2 * retentionMs,
    hearsayRetentionMs: pick(random, [30_000, 600_000]),
    fullSyncIntervalMs: isFast ? 3_000 : pick(random, [10_000, 60_000]),
    secretGraceMs: isFast ? 5_000 : pick(random, [20_000, 60_000]),
    maxHelloEntries: LIMITS.maxHelloEntries,
    maxOfferedEntries: LIMITS.maxOfferedEntries,
  };
  return {
    ...drawn,
    ...actorLimitsOf(random.fork('actors')),
    ...(isMourning(seed, isFast) ? memoryOf(seed) : {}),
    ...(isTerse(seed) ? gossipLimitsOf(random.fork('gossip')) : {}),
  };
}

/** Whether a node dies permanently in the run of this seed. */
export function isMourning(seed: number, isFast: boolean): boolean {
  return seed % 10 === 7 && !isFast;
}

/**
 * Whether this seed has gossip limits that are small for its cluster. The selection leaves out the
 * seeds that had found a bug before it was made.
 */
function isTerse(seed: number): boolean {
  return [2, 4, 5].includes(seed % 7);
}

function gossipLimitsOf(random: SeededRandom) {
  return { maxHelloEntries: whole(random, 1, 8), maxOfferedEntries: 8 * whole(random, 1, 8) };
}

function actorLimitsOf(random: SeededRandom) {
  return {
    maxDataQueueBytes: pick(random, [4_096, LIMITS.maxDataQueueBytes, LIMITS.maxDataQueueBytes]),
    maxPendingAsks: pick(random, [3, 30, LIMITS.maxPendingAsks]),
    maxMailbox: pick(random, [2, LIMITS.maxMailbox]),
    maxActors: pick(random, [8, LIMITS.maxActors, LIMITS.maxActors]),
  };
}

/**
 * Retention is either short, so that all nodes forget a dead node before the run ends, or long, so
 * that its tombstone reaches nodes that start after all others know of the death.
 */
function memoryOf(seed: number) {
  const retentionMs = seed % 20 === 7 ? 600_000 : 30_000;
  return {
    leftRetentionMs: retentionMs,
    downRetentionMs: 2 * retentionMs,
    hearsayRetentionMs: 30_000,
    fullSyncIntervalMs: 10_000,
  };
}
