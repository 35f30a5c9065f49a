/**
 * A few seeds of the simulation campaign. `test/campaigns/sim.test.ts` runs more, and `npm run sim`
 * runs all.
 */
import { expect, it } from 'vitest';
import { gather } from './gathering.ts';
import { planOf } from './plan.ts';
import { simulate } from './run.ts';

it('a small cluster keeps its invariants under random faults', async () => {
  const { breach, virtualMs } = await simulate(planOf(107, { nodes: 4 }));
  expect(breach).toBeNull();
  expect(virtualMs).toBeGreaterThanOrEqual(60_000);
});

it.for([1, 2, 3, 4])(
  'simulated nodes with `waitForNodes` violate no invariant in the scenario of seed %i',
  async (seed) => {
    const { breach, virtualMs } = await gather(seed);
    expect(breach).toBeNull();
    expect(virtualMs).toBeGreaterThanOrEqual(20_000);
  },
);
