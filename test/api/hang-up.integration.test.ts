import { expect, it } from 'vitest';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const A_ID = 'a@10.0.0.1:4369';
const B_ID = 'b@10.0.0.2:4369';

it('after `disconnect`, the peer reconnects only once the node that called it has restarted', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds: [A_ID], reconnectMaxDelayMs: 1_000 });
  await world.advance(50);
  await a.cluster.disconnect(B_ID);
  await world.advance(20_000);
  expect(b.cluster.getConnectedNodeCount()).toBe(0);
  world.network.crash(A);
  // A new run has other random numbers. The restarted node has no seeds, so only b can reconnect
  // the two.
  await world.start(world.node(A, { random: seededRandom(99) }), { host: A });
  await world.advance(15_000);
  expect(b.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([A_ID]);
});

it('`disconnect` from a seed emits no `seed.unreachable`, but a later crash of that seed does', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  const failures: string[] = [];
  b.cluster.events$.subscribe((event) => {
    if (event.type === 'seed.unreachable') failures.push(event.failure);
  });
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds: [A_ID], reconnectMaxDelayMs: 1_000 });
  await world.advance(50);
  await b.cluster.disconnect(A_ID);
  await world.advance(20_000);
  expect(failures).toEqual([]);
  world.network.crash(A);
  await world.advance(20_000);
  expect(failures).toEqual(['refused']);
});

it('a disconnect stays in force after the peer was evicted to make room for another node', async () => {
  const world = virtualWorld();
  const hosts = [A, B, C, '10.0.0.4', '10.0.0.5'];
  const [a, b, c, d, e] = hosts.map((host) => world.node(host));
  if (!a || !b || !c || !d || !e) throw new Error('there are five');
  const limits = { maxNodes: 4, leftRetentionMs: 5_000, fullSyncIntervalMs: 5_000 };
  await world.start(a, { host: A, limits });
  await world.start(b, { host: B, seeds: [A_ID] });
  await world.start(c, { host: C, seeds: [A_ID] });
  await world.advance(50);
  await a.cluster.disconnect(B_ID);
  await world.start(d, { host: '10.0.0.4', nodeName: 'd', seeds: [A_ID] });
  await world.start(e, { host: '10.0.0.5', nodeName: 'e', seeds: [A_ID] });
  await world.advance(50);
  expect(a.cluster.getNodeIds()).not.toContain(B_ID);
  // The slot is free again, and the remaining nodes gossip about b.
  e.cluster.stop();
  await world.advance(60_000);
  expect(a.cluster.getNodeIds()).toContain(B_ID);
  expect(a.cluster.isNodeConnected(B_ID)).toBe(false);
});
