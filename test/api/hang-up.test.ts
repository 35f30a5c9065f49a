import { expect, it } from 'vitest';
import { Actors } from '../../src/actors/actors.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const A_ID = 'a@10.0.0.1:4369';
const B_ID = 'b@10.0.0.2:4369';

it('after `disconnect`, the peer reconnects only once the node that called it has restarted', {
  tags: 'slow',
}, async () => {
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

it('`disconnect` from a seed emits no `seed.unreachable`, but a later crash of that seed does', {
  tags: 'slow',
}, async () => {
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

it('a disconnect affects only the two nodes: no other node learns that one is down', async () => {
  const world = virtualWorld();
  const [a, b, c] = [world.node(A), world.node(B), world.node(C)];
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds: [A_ID] });
  await world.advance(50);
  await a.cluster.disconnect(B_ID);
  await world.advance(50);
  expect(a.cluster.getNode(B_ID)?.status).toBe('disconnected');
  // A node that joins through one of the two still learns that the other is alive.
  await world.start(c, { host: C, seeds: [A_ID] });
  await world.advance(50);
  expect(c.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([A_ID, B_ID]);
});

it.each([B_ID, '10.0.0.2:4369'])(
  'a disconnect is undone by connect to %s, from either side',
  async (target) => {
    const world = virtualWorld();
    const [a, b] = [world.node(A), world.node(B)];
    await world.start(a, { host: A });
    await world.start(b, { host: B, seeds: [A_ID] });
    await world.advance(50);
    await b.cluster.disconnect(A_ID);
    await world.advance(50);
    const connected = a.cluster.connect(target);
    await world.advance(50);
    expect(await connected).toBe(B_ID);
    await a.cluster.disconnect(B_ID);
    await world.advance(50);
    const again = a.cluster.connect(target);
    await world.advance(50);
    expect(await again).toBe(B_ID);
  },
);

it('a disconnected node that has died since is forgotten, as no peer confirms it', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  const limits = { fullSyncIntervalMs: 5_000, hearsayRetentionMs: 30_000, downRetentionMs: 60_000 };
  await world.start(a, { host: A, limits });
  await world.start(b, { host: B, seeds: [A_ID] });
  await world.advance(50);
  await a.cluster.disconnect(B_ID);
  world.network.vanish(B);
  await world.advance(20_000);
  expect(a.cluster.getNodeIds()).toEqual([B_ID]);
  await world.advance(90_000);
  expect(a.cluster.getNodeIds()).toEqual([]);
});

it('a disconnect stays in force after the peer was evicted to make room for another node', {
  tags: 'slow',
}, async () => {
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

it('a disconnect from a `session.opened` subscriber leaves no usable session', async () => {
  const world = virtualWorld();
  const actors = new Actors();
  const [a, b] = [world.node(A, { actors }), world.node(B)];
  await world.start(a, { host: A });
  a.cluster.events$.subscribe((event) => {
    if (event.type === 'session.opened') void a.cluster.disconnect(event.nodeId);
  });
  await world.start(b, { host: B, seeds: [A_ID] });
  await world.advance(50);
  expect(a.cluster.getConnectedNodeCount()).toBe(0);
  const outcomes: unknown[] = [];
  actors.spawn('echo', { on: NodeId.parse(B_ID) }).catch((error: unknown) => outcomes.push(error));
  await world.advance(50);
  expect(outcomes).toMatchObject([{ name: 'SpawnError', reason: 'node_down' }]);
});
