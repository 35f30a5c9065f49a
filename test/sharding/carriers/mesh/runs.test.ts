import { expect, test } from 'vitest';
import type { LocalCluster } from '../../../../src/index.ts';
import {
  type MeshTransportOptions,
  meshTransport,
} from '../../../../src/sharding/carriers/mesh.ts';
import { Client } from '../../../../src/sharding/client/client.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { Node } from '../../../../src/sharding/node/node.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { failureOf, thrownBy } from '../../failure-of.ts';
import { pair } from './runs.fixtures.ts';

const envelope = () => new Envelope({ shard: 7, type: 'ask' });
const never = () => new Promise<undefined>(() => {});

test('the first request of a node that has just joined finds the owner', async () => {
  const far = await LocalNode.start({ nodeName: 'far' });
  await meshTransport(far.cluster).subscribeShard(7, () => 'found');
  const near = await LocalNode.start({ nodeName: 'near', seeds: [far.id] });
  const answer = await meshTransport(near.cluster).request(envelope());
  expect(Buffer.from(answer).toString()).toBe('found');
});

test('a notify sent just before closing arrives, although no subscriber was known yet', async () => {
  const far = await LocalNode.start({ nodeName: 'far' });
  const types: string[] = [];
  await meshTransport(far.cluster).subscribeShard(7, ({ type }) => void types.push(type));
  const near = await LocalNode.start({ nodeName: 'near', seeds: [far.id] });
  const transport = meshTransport(near.cluster);
  transport.notify(envelope());
  await transport.close();
  await near.cluster.stop();
  await expect.poll(() => types.length > 0).toBe(true);
  expect(types).toEqual(['ask']);
});

test('a request fails at once when the node that handles it is lost', async () => {
  const { near, far } = await pair();
  const transport = meshTransport(near.cluster);
  const working = meshTransport(far.cluster);
  await working.subscribeShard(7, never);
  const failed = failureOf(transport.request(envelope()));
  await expect.poll(() => working.load().working === 1).toBe(true);
  await near.cluster.disconnect(far.id);
  expect(await failed).toMatchObject({
    ...{ code: 'SHARD_OWNER_LOST', shard: 7, nodeId: far.id, delivered: 'maybe', retryable: true },
  });
  expect(await failureOf(transport.request(envelope()))).toMatchObject({
    code: 'NO_SHARD_SUBSCRIBER',
  });
});

test('stopping the cluster ends subscriptions and requests; after a restart it works again', async () => {
  const { near, far } = await pair({ leaveTimeoutMs: 500 });
  const transport = meshTransport(near.cluster);
  await meshTransport(far.cluster).subscribeShard(7, never);
  const node = new Node({ transport, shards: [1, 2], handler: () => 'x' });
  const ran = node.run();
  await node.started;
  const failed = failureOf(transport.request(envelope()));
  await near.cluster.stop();
  await ran;
  expect(node.status).toBe('stopped');
  expect(await failed).toMatchObject({
    code: 'TRANSPORT_DOWN',
    delivered: 'maybe',
    hint: expect.stringContaining('repeat only an idempotent request'),
  });
  const refused = { code: 'TRANSPORT_DOWN', carrier: 'the cluster', delivered: 'no' };
  expect(await failureOf(transport.request(envelope()))).toMatchObject(refused);
  expect(await failureOf(transport.subscribeShard(1, never))).toMatchObject(refused);
  expect(thrownBy(() => transport.notify(envelope()))).toMatchObject(refused);
  expect(transport.load().pending).toBe(0);

  await near.start();
  await transport.subscribeShard(3, () => 'again');
  const answer = await transport.request(new Envelope({ shard: 3, type: 'ask' }));
  expect(Buffer.from(answer).toString()).toBe('again');
  await transport.close();
});

test('mesh transports with the same `name` reach each other’s shards, even on one node, and those with different names do not', async () => {
  const { near, far } = await pair();
  const orders = { name: 'orders' };
  const answer = async (cluster: LocalCluster, options: MeshTransportOptions, text: string) => {
    await meshTransport(cluster, options).subscribeShard(7, () => text);
  };
  await answer(far.cluster, orders, 'orders');
  await answer(far.cluster, {}, 'default');
  for (const { cluster } of [near, far]) {
    for (const [options, text] of [[orders, 'orders'] as const, [{}, 'default'] as const]) {
      const client = new Client({ transport: meshTransport(cluster, options), numShards: 8 });
      expect(Buffer.from(await client.requestShard(7, 'ask')).toString()).toBe(text);
    }
  }
});

test('when several nodes subscribe to a shard, all clients ask the same one', async () => {
  const { near, far } = await pair();
  for (const { cluster, id } of [near, far]) {
    await meshTransport(cluster).subscribeShard(7, () => id);
  }
  for (const { cluster } of [near, far]) {
    const answer = await meshTransport(cluster).request(envelope());
    expect(Buffer.from(answer).toString()).toBe(far.id);
  }
});

test('if two nodes subscribe to the same shard, each message is handled by only one of them', async () => {
  const { near, far } = await pair();
  const handled: string[] = [];
  for (const { cluster } of [near, far]) {
    await meshTransport(cluster).subscribeShard(7, ({ data }) => {
      handled.push(Buffer.from(data).toString());
    });
  }
  const transport = meshTransport(near.cluster);
  const numbers = Array.from({ length: 20 }, (_, number) => number);
  const send = (data: string) => new Envelope({ shard: 7, type: 'x', data });
  const asked = numbers.map((number) => transport.request(send(`asked ${number}`)));
  for (const number of numbers) transport.notify(send(`told ${number}`));
  // Messages of one node arrive in order.
  await Promise.all([...asked, transport.request(send('last'))]);
  const all = numbers.flatMap((number) => [`asked ${number}`, `told ${number}`]);
  expect(handled.sort()).toEqual([...all, 'last'].sort());
});

test('a request is refused at once when the send queue is full', async () => {
  const { near, far } = await pair({ limits: { maxDataQueueBytes: 65_536 } });
  const transport = meshTransport(near.cluster);
  await meshTransport(far.cluster).subscribeShard(7, () => 'x');
  const data = new Uint8Array(65_536);
  const asked = Array.from({ length: 20 }, () =>
    transport.request(new Envelope({ shard: 7, type: 'ask', data })).catch((error) => error),
  );
  expect(await asked.at(-1)).toMatchObject({
    ...{ code: 'SHARD_OVERLOADED', full: 'carrier', shard: 7, delivered: 'no' },
  });
});

test('cancelling while the send queue is full causes no dead letter', async () => {
  const { near, far } = await pair({ limits: { maxDataQueueBytes: 65_536 } });
  const letters: unknown[] = [];
  near.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
  const transport = meshTransport(near.cluster);
  const working = meshTransport(far.cluster);
  await working.subscribeShard(7, never);
  transport.notify(envelope());
  await expect.poll(() => working.load().working === 1).toBe(true);
  const data = new Uint8Array(65_536);
  const controllers = Array.from({ length: 20 }, () => new AbortController());
  const asked = controllers.map(({ signal }) =>
    failureOf(transport.request(new Envelope({ shard: 7, type: 'ask', data }), { signal })),
  );
  for (const controller of controllers) controller.abort();
  const codes = (await Promise.all(asked)).map((error) => Reflect.get(Object(error), 'code'));
  expect(new Set(codes)).toEqual(new Set(['REQUEST_CANCELLED', 'SHARD_OVERLOADED']));
  expect(letters).toEqual([]);
});

test('requests and answers of up to 1 MB arrive intact although the cluster’s `maxMessageBytes` is 4,096', async () => {
  const { near, far } = await pair({ limits: { maxMessageBytes: 4_096 } });
  await meshTransport(far.cluster).subscribeShard(7, ({ data }) => data);
  const transport = meshTransport(near.cluster);
  for (const length of [0, 2_047, 2_048, 2_049, 1_000_000]) {
    const data = new Uint8Array(length).fill(length % 251);
    const answer = await transport.request(new Envelope({ shard: 7, type: 'ask', data }));
    expect(Buffer.from(answer).equals(data)).toBe(true);
  }
});

test.each([
  [{ name: '' }, 'name must be a string of 1 to 255 bytes, got ""'],
  [{ nam: 'x' }, 'unknown option "nam"; did you mean "name"?'],
  [{ maxPendingRequests: 0 }, 'maxPendingRequests must be a whole number of 1 or more, 65000'],
])('`meshTransport` refuses the invalid options %o', async (options: object, reason) => {
  const { cluster } = new LocalNode({ nodeName: 'idle' });
  expect(thrownBy(() => meshTransport(cluster, options))).toMatchObject({
    ...{ code: 'INVALID_SHARDING_OPTION', reason: expect.stringContaining(reason) },
  });
});

test('`meshTransport` refuses an object that only looks like a cluster', () => {
  const { cluster } = new LocalNode({ nodeName: 'idle' });
  const forged = Object.create(cluster.actors);
  expect(thrownBy(() => meshTransport({ actors: forged }))).toMatchObject({
    code: 'INVALID_SHARDING_OPTION',
  });
});
