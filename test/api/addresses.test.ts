import { expect, it, onTestFinished } from 'vitest';
import type { Network } from '../../src/ports.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { A, B, C, type VirtualNode, virtualWorld, type World } from './virtual-nodes.ts';

const LATER = '10.0.0.4';
const SEEDS = ['10.0.0.2:4369'];
/** Makes a node advertise a loopback address, as if its host had no network at the start. */
const hidden = { advertise: (_: unknown, done: (host: string) => void) => done('127.0.0.1') };

function met(...nodes: readonly VirtualNode[]): readonly number[] {
  return nodes.map(({ cluster }) => cluster.getConnectedNodeCount());
}

/** A node whose machine gets another address when `move` is called. */
function movable(world: World, from: string, to: string) {
  const hosts = [world.network.host(from), world.network.host(to)] as const;
  let here: Network = hosts[0];
  const network: Network = {
    dial: (target, done) => here.dial(target, done),
    listen: (at, handlers) => {
      const first = hosts[0].listen({ ...at, host: from }, handlers);
      const second = hosts[1].listen({ ...at, host: to }, { ...handlers, listening: () => {} });
      return {
        close: (done) => {
          second.close(() => {});
          first.close(done);
        },
      };
    },
  };
  const move = () => {
    here = hosts[1];
    world.network.vanish(from);
  };
  return { node: world.node(from, { network }), move };
}

it('two nodes that advertise a loopback address still connect to each other through a common seed', {
  tags: 'slow',
}, async () => {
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

it('nodes form a full mesh when all of them, including the seed, advertise a loopback address', async () => {
  const world = virtualWorld();
  const [a, b, c] = [world.node(A, hidden), world.node(B, hidden), world.node(C, hidden)];
  await world.start(b, { host: B });
  await world.start(a, { host: A, seeds: SEEDS });
  await world.start(c, { host: C, seeds: SEEDS });
  await world.advance(3_000);
  expect(met(a, b, c)).toEqual([2, 2, 2]);
});

it('a node whose address changes is dialled at the new one, also by nodes that join later', async () => {
  const world = virtualWorld();
  const { node: a, move } = movable(world, A, LATER);
  const [b, c] = [world.node(B), world.node(C)];
  const config = { reconnectMaxDelayMs: 2_000 };
  await world.start(a, { host: A, ...config });
  await world.start(b, { host: B, seeds: ['10.0.0.1:4369'], ...config });
  await world.advance(1_000);
  move();
  await world.advance(12_000);
  expect(met(a, b)).toEqual([1, 1]);
  expect(b.cluster.getNodeIds()).toEqual(['a@10.0.0.1:4369']);
  await world.advance(8_000);
  // From here on `a` can only be found through gossip from `b`.
  const dialled: string[] = [];
  const host = world.network.host(C, c.clock);
  const spy: Network = {
    listen: (at, handlers) => host.listen(at, handlers),
    dial: (to, done) => {
      dialled.push(to.host);
      return host.dial(to, done);
    },
  };
  const late = world.node(C, { network: spy });
  await world.start(late, { host: C, seeds: SEEDS, ...config });
  await world.advance(1_000);
  expect(met(a, b, late)).toEqual([2, 2, 2]);
  expect(dialled).not.toContain(A);
});

it.each([1, 2, 3, 4, 5, 6])(
  'nodes whose IP addresses change at random times end up fully connected (seed %d)',
  { tags: 'slow' },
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

it('a node connects to the next owner of its former address, and each can dial the other', {
  tags: 'slow',
}, async () => {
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

it('a node whose `advertiseHost` cannot be dialled prints a warning with the remedy', async () => {
  const world = virtualWorld();
  const texts: string[] = [];
  const a = world.node(A, { warn: (message) => texts.push(message) });
  await world.start(world.node(B), { host: B, clusterSecret: 'a secret of enough length' });
  await world.start(a, {
    host: A,
    advertiseHost: '10.0.0.9',
    seeds: SEEDS,
    clusterSecret: 'a secret of enough length',
  });
  await world.advance(10_000);
  expect(texts).toEqual([
    'other machines cannot dial this node: nobody answers at 10.0.0.9:4369, the address of this ' +
      'node (unreachable). Correct advertiseHost and advertisePort',
  ]);
});
