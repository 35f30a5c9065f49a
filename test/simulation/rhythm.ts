/** Bounds on the silence limit that phi accrual learns from the intervals of heartbeats. */
import type { PhiSettings } from '../../src/membership/phi.ts';
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { pick } from './draw.ts';

/**
 * The number of standard deviations for each threshold of phi. The values come from tables, so as
 * not to rely on the code under test.
 */
const DEVIATIONS = { 2: 2.33, 8: 5.23 } as const;
const TOLERANCE = 0.01;

/**
 * Bounds on the mean and the deviation of regular heartbeats, in heartbeat intervals. They are
 * wide, because the first heartbeat of a new link may follow the greeting immediately.
 */
const STEADY = { leastMean: 0.5, mostMean: 1.2, mostStdDev: 0.6 } as const;

export interface Rhythm extends PhiSettings {
  readonly threshold: keyof typeof DEVIATIONS;
}

export function rhythmOf(random: SeededRandom, intervalMs: number): Rhythm {
  return {
    threshold: pick(random, [2, 8]),
    acceptablePauseMs: pick(random, [0.5, 1, 2]) * intervalMs,
    // This exceeds the real deviation of the first heartbeats, so that the learned limit is
    // predictable.
    minStdDevMs: intervalMs / 2,
  };
}

/** The shortest silence after which phi accrual may declare a node dead. */
export function leastMs(rhythm: Rhythm, intervalMs: number, isSteady: boolean): number {
  const { acceptablePauseMs, minStdDevMs } = rhythm;
  const meanMs = isSteady ? STEADY.leastMean * intervalMs : 0;
  return meanMs + acceptablePauseMs + deviations(rhythm, -TOLERANCE) * minStdDevMs;
}

/**
 * The silence after which a node with regular heartbeats must be declared dead. With irregular
 * heartbeats there is no bound.
 */
export function mostMs(rhythm: Rhythm, intervalMs: number, isSteady: boolean): number {
  if (!isSteady) return Number.POSITIVE_INFINITY;
  const stdDevMs = Math.max(rhythm.minStdDevMs, STEADY.mostStdDev * intervalMs);
  const meanMs = STEADY.mostMean * intervalMs;
  return meanMs + rhythm.acceptablePauseMs + deviations(rhythm, TOLERANCE) * stdDevMs;
}

function deviations({ threshold }: Rhythm, tolerance: number): number {
  return DEVIATIONS[threshold] * (1 + tolerance);
}
