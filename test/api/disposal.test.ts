/** `await using` ends each public object in the same way as its `stop`, `close` or `dispose`. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { createCluster, createGuest } from '../../src/index.ts';
import { Client, keyHandler, memoryTransport, Node, PerKey } from '../../src/sharding/index.ts';
import { createSimulation, TestClock, testEntities } from '../../src/testing/index.ts';
import { createTestCluster as createTestNodes } from '../../src/testing/sharding.ts';
import { expose, web } from '../../src/web/index.ts';
import { freePort } from '../support/free-port.ts';
import { LocalNode } from '../support/local-node.ts';

const machine = createMachine({ initial: 'off', states: { off: { on: { flip: 'on' } }, on: {} } });
const lamps = defineKind({ name: 'lamps', machine, feeds: ['all'] });

async function use<T extends AsyncDisposable>(resource: T): Promise<T> {
  await using used = resource;
  return used;
}

const startNode = () => LocalNode.start({ nodeName: 'a', store: memoryStore() });

test('`await using` stops a node and a guest', async () => {
  const cluster = createCluster();
  onTestFinished(() => cluster.stop());
  await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: await freePort() });
  const guest = await createGuest({ seeds: [cluster.getLocalNodeId().replace('a@', '')] });
  expect((await use(guest)).getStatus()).toBe('stopped');
  expect((await use(cluster)).getStatus()).toBe('stopped');
});

test('`await using` stops a replica once its running call has ended', async () => {
  const { actors } = (await startNode()).cluster;
  const [begun, result] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
  const run = () => {
    begun.resolve();
    return result.promise;
  };
  const replica = await actors.serve('slow', { run });
  const call = actors.service('slow').ask('run');
  await begun.promise;
  const disposed = use(replica);
  result.resolve(7);
  expect(await call).toBe(7);
  await disposed;
  await expect(actors.service('slow').ask('run')).rejects.toThrow();
});

test('`await using` ends a monitor and an actor', async () => {
  const { actors } = (await startNode()).cluster;
  actors.behaviors.register('lamp', machine);
  const lamp = await actors.spawn('lamp');
  const downs: string[] = [];
  await use(actors.monitor(lamp, () => downs.push('disposed')));
  actors.monitor(lamp, () => downs.push('kept'));
  await use(lamp);
  expect(await lamp.stop()).toBe(false);
  await expect.poll(() => downs).toEqual(['kept']);
});

test('`await using` stops a feed, and the serving of a kind', async () => {
  const { cluster } = await startNode();
  const served = entities(cluster, lamps);
  await served.create('hall');
  await use(served.feed('all', () => {}));
  // A feed with a handler would refuse another.
  await use(served.feed('all', () => {}));
  await use(served);
  await expect(served.create('attic', undefined, { timeoutMs: 1 })).rejects.toThrow(
    'no node serves',
  );
});

test('`await using` on a further handle leaves a kind to the call that serves it', async () => {
  const { cluster } = await startNode();
  const served = entities(cluster, lamps);
  await use(entities(cluster, { name: lamps.name }));
  await use(entities(cluster, lamps));
  expect((await served.create('hall')).key).toBe('hall');
});

test('`await using` closes a web handler, which then asks its clients to disconnect', async () => {
  const { cluster } = await startNode();
  const kinds = { lamps: expose(entities(cluster, lamps), { read: () => true, view: () => ({}) }) };
  const handler = await use(web({ caller: () => null, kinds }));
  const response = await handler(new Request('http://127.0.0.1/watch', { method: 'POST' }));
  expect(response.headers.get('connection')).toBe('close');
});

test('`await using` stops keyed nodes, and closes their transport', async () => {
  const transport = memoryTransport();
  const handler = () => {};
  const node = new Node({ nodeId: 'a', transport, shards: [0], handler });
  void node.run();
  await node.started;
  expect((await use(node)).status).toBe('stopped');
  const { nodes } = await use(await createTestNodes(transport, 2, 4, 'seed', handler));
  expect(nodes.map(({ status }) => status)).toEqual(['stopped', 'stopped']);
  await use(transport);
  await expect(transport.subscribeShard(0, handler)).rejects.toThrow(/closed/);
});

test('`await using` closes a handler of keys, and a `PerKey`', async () => {
  const handler = await use(keyHandler(() => () => {}));
  const transport = memoryTransport();
  await transport.subscribeShard(0, handler);
  await expect(new Client({ transport, numShards: 1 }).requestKey('a', 't', '')).rejects.toThrow(
    /closed/,
  );
  await expect((await use(new PerKey())).run('a', () => 1)).rejects.toThrow(/closed/);
});

test('`await using` disposes of a simulation, and of the node of `testEntities`', async () => {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  sim.start();
  await sim.waitForConvergence();
  expect((await use(sim)).node('n2').cluster.getStatus()).toBe('stopped');
  const { of } = await use(await testEntities({ kinds: [lamps] }));
  await expect(of(lamps).create('hall')).rejects.toThrow('dispose() has ended');
});

test('`await using` stops the clock of a simulated node', async () => {
  const clock = new TestClock();
  const nodeClock = clock.node();
  const fired: string[] = [];
  nodeClock.setTimeout(() => fired.push('node'), 1);
  clock.setTimeout(() => fired.push('world'), 2);
  await use(nodeClock);
  await clock.advance(2);
  expect(fired).toEqual(['world']);
});
