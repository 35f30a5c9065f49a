import { expect, it } from 'vitest';
import type { Network } from '../../src/ports.ts';
import { hidden, LATER, met, movable, SEEDS } from './addresses.fixtures.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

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
