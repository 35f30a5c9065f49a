import { expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { hidden, LATER, met, movable, SEEDS } from './addresses.fixtures.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

it('two nodes that advertise a loopback address still connect to each other through a common seed', async () => {
  const world = virtualWorld();
  const [a, b, c] = [world.node(A, hidden), world.node(B), world.node(C, hidden)];
  const events: string[] = [];
  for (const { cluster } of [a, b, c]) cluster.events$.subscribe(({ type }) => events.push(type));
  await world.start(b, { host: B });
  await world.start(a, { host: A, seeds: SEEDS });
  await world.start(c, { host: C, seeds: SEEDS });
  await world.advance(5);
  expect(met(a, b, c)).toEqual([1, 2, 1]);
  await world.advance(3_000);
  expect(met(a, b, c)).toEqual([2, 2, 2]);
  expect(a.cluster.getLocalNodeId()).toBe('a@127.0.0.1:4369');
  expect(events).not.toContain('address.unreachable');
  expect([a, b, c].flatMap(({ warnings }) => warnings)).not.toContain('CHARTMESH_ADDRESS');
});

it.each([1, 2, 3, 4, 5, 6])(
  'nodes whose IP addresses change at random times end up fully connected (seed %d)',
  async (seed) => {
    const world = virtualWorld(seed, { min: 1, max: 20 });
    const random = seededRandom(seed);
    const config = { reconnectMaxDelayMs: 2_000 };
    const moving = [A, B, C].map((from, at) => movable(world, from, `10.0.1.${at + 1}`));
    for (const [at, { node }] of moving.entries()) {
      await world.start(node, { host: [A, B, C][at] ?? A, seeds: ['10.0.0.1:4369'], ...config });
    }
    await world.advance(1_000);
    // One host keeps its address, because otherwise no node would know where to find another.
    const stays = seed % 3;
    for (const [at, { move }] of moving.entries()) {
      if (at === stays) continue;
      move();
      await world.advance(Math.floor(random.float() * 8_000));
    }
    await world.advance(20_000);
    expect(met(...moving.map(({ node }) => node))).toEqual([2, 2, 2]);
  },
);

it('a node connects to the next owner of its former address, and each can dial the other', async () => {
  const sim = createSimulation({
    nodes: [{ name: 'seed' }, { name: 'moving' }, { name: 'heir' }],
    config: { heartbeatIntervalMs: 1_000 },
  });
  onTestFinished(() => sim.dispose());
  sim.start(['seed', 'moving']);
  await sim.waitForConvergence();
  sim.changeAddress('moving', LATER);
  await sim.advance(30_000);
  sim.start('heir', { address: '10.0.0.2' });
  await sim.waitForConvergence();
  const [moving, heir] = [sim.node('moving'), sim.node('heir')];
  expect([moving.id, heir.id]).toEqual(['moving@10.0.0.2:4369', 'heir@10.0.0.2:4369']);
  for (const [one, other] of [
    [moving, heir],
    [heir, moving],
  ] as const) {
    await sim.settle(one.cluster.disconnect(other.id));
    await sim.advance(1_000);
    expect(one.cluster.getConnectedNodeCount()).toBe(1);
    await sim.settle(one.cluster.connect(other.id));
    await sim.waitForConvergence();
  }
});
