/** What clstr-go promises about nodes, message types, and handlers for each key. */
import { expect, onTestFinished, test } from 'vitest';
import {
  actorHandler,
  Client,
  HandlerError,
  type KeyHandlerOptions,
  keyHandler,
  MissingKeyHeaderError,
  Node,
  NoShardSubscriberError,
} from '../../../src/sharding/index.ts';
import { createMemoryTransport, createTestCluster } from '../../../src/testing/sharding.ts';
import { NUM_SHARDS, singleDepot, startDepot, textOf } from './depots.ts';

test('a node serves its shards until its signal aborts, and only then run resolves', async () => {
  const transport = createMemoryTransport(onTestFinished);
  const client = new Client({ transport, numShards: NUM_SHARDS });
  const node = new Node({ transport, shards: [4], handler: () => 'open' });
  const closingTime = new AbortController();
  let hasEnded = false;
  const running = node.run({ signal: closingTime.signal }).then(() => {
    hasEnded = true;
  });
  await node.started;
  expect([textOf(await client.requestShard(4, 'hours')), hasEnded]).toEqual(['open', false]);

  closingTime.abort();
  await running;
  await expect(client.requestShard(4, 'hours')).rejects.toThrow(NoShardSubscriberError);
});

test('a node without a nodeId is named node- and six random characters', async () => {
  const { client } = await singleDepot(() => {});
  expect((await client.shard(0).getNodeInfo()).nodeId).toMatch(/^node-[\w-]{6}$/);
});

test('when a handler throws, the request fails and the node logs a warning', async () => {
  const transport = createMemoryTransport(onTestFinished);
  const warnings: object[] = [];
  const ignore = () => {};
  await startDepot({
    nodeId: 'north',
    transport,
    shards: [4],
    handler: () => Promise.reject(new Error('the door is jammed')),
    logger: { debug: ignore, info: ignore, error: ignore, warn: (each) => warnings.push(each) },
  });
  const request = new Client({ transport, numShards: NUM_SHARDS }).requestShard(4, 'open');
  await expect(request).rejects.toThrow(HandlerError);
  await expect(request).rejects.toThrow('the door is jammed');
  expect(warnings).toMatchObject([{ nodeId: 'north', shard: 4, type: 'open' }]);
});

test('the type of a message is its messageType, else MessageType, else its class', async () => {
  class Collect {}
  class Return extends Collect {
    MessageType = () => 'parcel.return';
  }
  class Refund extends Return {
    messageType = () => 'parcel.refund';
  }
  const { client } = await singleDepot(({ type }) => type);
  const messages = [new Refund(), new Return(), new Collect()];
  const replies = await Promise.all(messages.map((each) => client.key('locker-7').request(each)));
  expect(replies.map(textOf)).toEqual(['parcel.refund', 'parcel.return', 'Collect']);
});

/** Requests each key in turn, and returns the keys for which a handler had to be created. */
async function creationsFor(keys: readonly string[], options: KeyHandlerOptions = {}) {
  const created: string[] = [];
  const create = (key: string) => {
    created.push(key);
    return () => key;
  };
  const { client } = await singleDepot(keyHandler(create, options));
  for (const key of keys) await client.requestKey(key, 'open');
  return created;
}

test('a full keyHandler evicts the handler that was used least recently', async () => {
  const keys = ['red', 'green', 'red', 'blue', 'red', 'green'];
  expect(await creationsFor(keys, { cacheSize: 2 })).toEqual(['red', 'green', 'blue', 'green']);
});

test('without cacheSize, a keyHandler keeps exactly 1,024 handlers', async () => {
  const lockers = Array.from({ length: 1_024 }, (_, index) => `locker-${index}`);
  const created = await creationsFor([...lockers, 'locker-0', 'extra', 'locker-1']);
  expect(created.slice(1_024)).toEqual(['extra', 'locker-1']);
});

test('a request without a key fails at a keyHandler with MissingKeyHeaderError', async () => {
  const { client } = await singleDepot(keyHandler((key) => () => key));
  await expect(client.requestShard(4, 'open')).rejects.toThrow(MissingKeyHeaderError);
});

test('an actorHandler gives each key its own actor, which keeps its state', async () => {
  const { client } = await singleDepot(
    actorHandler(
      (locker) => {
        let grams = 0;
        return (parcel: { grams: number }) => {
          grams += parcel.grams;
          return { locker, grams };
        };
      },
      { cacheSize: 1_024 },
    ),
  );
  const weigh = async (locker: string, grams: number) =>
    JSON.parse(textOf(await client.requestKey(locker, 'weigh', JSON.stringify({ grams }))));
  await weigh('locker-7', 300);
  expect(await weigh('locker-8', 50)).toEqual({ locker: 'locker-8', grams: 50 });
  expect(await weigh('locker-7', 450)).toEqual({ locker: 'locker-7', grams: 750 });
});

test('createTestCluster numbers its nodes from 0, and divides all shards among them', async () => {
  const transport = createMemoryTransport(onTestFinished);
  await createTestCluster(transport, 3, NUM_SHARDS, 'city', ({ shard }) => `shard ${shard}`);
  const client = new Client({ transport, numShards: NUM_SHARDS, seed: 'city' });
  expect(await Promise.all([0, 1, 3].map((shard) => client.shard(shard).getNodeInfo()))).toEqual([
    { nodeId: 'node-0', shards: [0, 7, 8, 11] },
    { nodeId: 'node-1', shards: [1, 2, 4, 6, 9] },
    { nodeId: 'node-2', shards: [3, 5, 10] },
  ]);
  expect(textOf(await client.requestKey('locker-9', 'open'))).toBe('shard 5');
});
