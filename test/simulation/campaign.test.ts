/** A sample of the campaign; `test/campaigns/sim.test.ts` runs more of it, and `npm run sim` all. */
import { expect, it } from 'vitest';
import { gather } from './gathering.ts';
import { planOf } from './plan.ts';
import { simulate } from './run.ts';

it('a small cluster keeps its invariants under random faults', { tags: 'slow' }, async () => {
  const { breach, virtualMs } = await simulate(planOf(107, { nodes: 4 }));
  expect(breach).toBeNull();
  expect(virtualMs).toBeGreaterThanOrEqual(60_000);
});

it.for([1, 2, 3, 4])(
  'nodes with waitForNodes keep their rules in scenario %i',
  { tags: 'slow' },
  async (seed) => {
    const { breach, virtualMs } = await gather(seed);
    expect(breach).toBeNull();
    expect(virtualMs).toBeGreaterThanOrEqual(20_000);
  },
);
