import { expect, it } from 'vitest';
import { createCounters } from '../../src/system/counters.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const SEEDS = ['a@10.0.0.1:4369'];

it('a node sends each peer one heartbeat per interval, at the same moments as other nodes on its host', async () => {
  const world = virtualWorld();
  const counters = createCounters();
  // The first two nodes have the same monotonic clock, as processes on one host do. The third does
  // not.
  const [a, b] = [world.node(A, { counters }), world.node(B)];
  await world.start(a, { host: A });
  await world.advance(370);
  const c = world.node(C);
  await world.advance(200);
  await world.start(b, { host: B, seeds: SEEDS });
  await world.start(c, { host: C, seeds: SEEDS });
  await world.advance(5_000);
  const before = counters.get('records.out');
  await world.advance(20_000);
  expect(counters.get('records.out') - before).toBe(40);
  const heardAt = ({ cluster }: typeof a, name: string) =>
    cluster.getConnectedNodes().find(({ id }) => id.startsWith(name))?.lastHeartbeatAt ?? 0;
  expect(heardAt(b, 'a') - heardAt(a, 'b')).toBe(0);
  expect(Math.abs(heardAt(c, 'a') - heardAt(a, 'c')) % 1_000).toBeGreaterThan(300);
});
