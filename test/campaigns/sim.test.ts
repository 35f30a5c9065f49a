/**
 * A sample of the campaign that `npm run sim` runs in full, and all regressions that it has found.
 */
import { describe, expect, it } from 'vitest';
import { planOf } from '../simulation/plan.ts';
import { planOfRegression, REGRESSIONS } from '../simulation/regressions.ts';
import { simulate } from '../simulation/run.ts';

const SEEDS = Array.from({ length: 12 }, (_, index) => 101 + index);

// The step `simulation` of the CI gate runs the same kind of scenario with other seeds.
describe('a small cluster under all kinds of faults', () => {
  it.each(SEEDS)('keeps its invariants with the seed %i', async (seed) => {
    const { breach, virtualMs } = await simulate(planOf(seed, { nodes: 4 }));
    expect(breach).toBeNull();
    expect(virtualMs).toBeGreaterThanOrEqual(60_000);
  });
});

describe('a scenario in which the simulation once found a bug', () => {
  it.each(REGRESSIONS)('violates no invariant: $what (seed $seed)', async (regression) => {
    expect((await simulate(planOfRegression(regression))).breach).toBeNull();
  });
});
