import { expect, it } from 'vitest';
import { createCounters } from '../../src/system/counters.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const SEEDS = ['a@10.0.0.1:4369'];

it('sends one heartbeat per interval and peer, in step with other nodes of its machine', async () => {
  const world = virtualWorld();
  const counters = createCounters();
  // The first two nodes share a machine, and so the time since its start. The third does not.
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
