/** A sample of the campaign; `test/long/sim.test.ts` runs more of it, and `npm run sim` all. */
import { expect, it } from 'vitest';
import { planOf } from './plan.ts';
import { simulate } from './run.ts';

it('a small cluster keeps its invariants under random faults', { tags: 'slow' }, async () => {
  const { breach, virtualMs } = await simulate(planOf(107, { nodes: 4 }));
  expect(breach).toBeNull();
  expect(virtualMs).toBeGreaterThanOrEqual(60_000);
});
