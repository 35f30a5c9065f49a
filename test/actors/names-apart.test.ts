/** Both sides of a partition register the same name, and reconnect. */
import { expect, test } from 'vitest';
import { OverloadedError } from '../../src/index.ts';
import { createSimulation, type SimulatedNode, type Simulation } from '../../src/testing/index.ts';
import { apart, areAgreed, leaders, SIDES, world } from './names-apart.fixtures.ts';

/** Registers the name for an actor on the same node. */
async function lead(sim: Simulation, { cluster }: SimulatedNode): Promise<string> {
  const ref = await sim.settle(cluster.actors.spawn('leader'));
  await sim.settle(cluster.actors.register('leader', ref));
  return ref.id;
}

test.each([
  [1, 'n1', 'n4'],
  [2, 'n4', 'n1'],
  [3, 'n1', 'n4'],
  [4, 'n4', 'n1'],
] as const)(
  'seed %d: when a partition heals, the actor that %s registered first keeps the name on all nodes, and only %s emits `nameLost$`',
  async (seed, first, second) => {
    const { sim, told } = world(seed);
    sim.start();
    await sim.waitForConvergence();
    await apart(sim);
    const winner = await lead(sim, sim.node(first));
    await sim.advance(5);
    const loser = await lead(sim, sim.node(second));
    await sim.until(() => leaders(sim).every((leader) => leader !== undefined));
    expect(new Set(leaders(sim))).toEqual(new Set([winner, loser]));
    sim.heal();
    await sim.waitForConvergence();
    await sim.until(() => areAgreed(sim), { withinMs: 1_000 });
    await sim.advance(1_000);
    expect(leaders(sim)).toEqual([winner, winner, winner, winner]);
    expect(told).toEqual([{ on: second, winner, loser }]);
  },
);

test('the earlier holder keeps a name after a partition, despite clock skew', async () => {
  const { sim, told } = world(5);
  sim.start();
  await sim.waitForConvergence();
  const winner = await lead(sim, sim.node('n4'));
  await sim.until(() => areAgreed(sim));
  // The clock of the other side is a day behind, but the node knows the earlier registration.
  sim.jumpWall(SIDES.n1, -86_400_000);
  await apart(sim);
  expect(leaders(sim).slice(0, 2)).toEqual([undefined, undefined]);
  const loser = await lead(sim, sim.node('n1'));
  sim.heal();
  await sim.until(() => areAgreed(sim));
  expect(leaders(sim)[0]).toBe(winner);
  expect(told).toEqual([{ on: 'n1', winner, loser }]);
});

/**
 * Starts two nodes, cuts the network between them, and fills the queue from the first to the
 * second.
 */
async function stuck() {
  const config = { limits: { maxDataQueueBytes: 100_000 } };
  const sim = createSimulation({ nodes: 2, config });
  sim.start();
  await sim.waitForConvergence();
  const [one, two] = [sim.node('n1'), sim.node('n2')];
  for (const { cluster } of [one, two]) cluster.actors.behaviors.register('any', () => 0);
  const far = await sim.settle(one.cluster.actors.spawn('any', { on: two.id }));
  const near = await sim.settle(one.cluster.actors.spawn('any'));
  await sim.settle(two.cluster.actors.register('known', far));
  await sim.until(() => one.cluster.actors.whereis('known') !== undefined);
  sim.cut('n1', 'n2');
  far.send(new Uint8Array(300_000));
  await sim.advance(10);
  expect(() => far.send('more')).toThrow(OverloadedError);
  await sim.settle(one.cluster.actors.register('new', near));
  return { sim, one, two };
}

test('a name eventually reaches a node whose queue was full', async () => {
  const { sim, two } = await stuck();
  await sim.advance(1_000);
  sim.heal();
  await sim.until(() => two.cluster.actors.whereis('new') !== undefined);
  expect([...two.cluster.actors.names().keys()]).toEqual(['known', 'new']);
  expect(two.cluster.getConnectedNodeCount()).toBe(1);
  await sim.dispose();
});

test('a node that stops during a partition forgets all names', async () => {
  const { sim, one } = await stuck();
  expect([...one.cluster.actors.names().keys()]).toEqual(['known', 'new']);
  sim.stop('n1');
  await sim.until(() => one.status === 'stopped');
  expect(one.cluster.actors.names().size).toBe(0);
  await sim.dispose();
});

test('when four connected nodes register the same name at the same moment, they agree on one holder', async () => {
  const { sim, told } = world(7);
  sim.start();
  await sim.waitForConvergence();
  const outcomes = ['n1', 'n2', 'n3', 'n4'].map(async (name) => {
    const { actors } = sim.node(name).cluster;
    await actors.register('leader', await actors.spawn('leader'));
  });
  await sim.settle(Promise.all(outcomes));
  await sim.until(() => areAgreed(sim));
  await sim.advance(1_000);
  expect(areAgreed(sim)).toBe(true);
  expect(told.map(({ on }) => on).sort()).toEqual(['n2', 'n3', 'n4']);
});
