import { expect, it } from 'vitest';
import { Actors } from '../../src/actors/actors.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const A_ID = 'a@10.0.0.1:4369';
const B_ID = 'b@10.0.0.2:4369';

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
