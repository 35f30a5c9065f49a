import { expect, test } from 'vitest';
import { apart, areAgreed, leaders, world } from './names-apart.fixtures.ts';

test('a name that is registered on both sides of a partition at the same moment ends up with one holder', async () => {
  const { sim, told } = world(6);
  sim.start();
  await sim.waitForConvergence();
  await apart(sim);
  const both = ['n1', 'n4'].map(async (name) => {
    const { actors } = sim.node(name).cluster;
    await actors.register('leader', await actors.spawn('leader'));
  });
  await sim.settle(Promise.all(both));
  sim.heal();
  await sim.until(() => areAgreed(sim));
  await sim.advance(1_000);
  expect(areAgreed(sim)).toBe(true);
  expect(told).toHaveLength(1);
  // Both were registered in the same millisecond: the smaller node id keeps the name.
  expect(told[0]).toMatchObject({ on: 'n4', winner: leaders(sim)[0] });
});
