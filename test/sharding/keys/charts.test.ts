import { describe, expect, onTestFinished, test } from 'vitest';
import { createActor, fromCallback, fromPromise, type InspectionEvent, setup } from 'xstate';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { meshTransport } from '../../../src/sharding/carriers/mesh.ts';
import { Client } from '../../../src/sharding/client/client.ts';
import {
  type ActorHandlerOptions,
  actorHandler,
  type KeyBehavior,
} from '../../../src/sharding/keys/actor-handler.ts';
import type { KeyFailure } from '../../../src/sharding/keys/key-options.ts';
import { Node } from '../../../src/sharding/node/node.ts';
import { createMemoryTransport } from '../../../src/testing/sharding.ts';
import { LocalNode } from '../../support/local-node.ts';
import { PatientClock } from '../patient-clock.ts';

let finish = () => {};

/** Replies with its state, and waits in several ways. */
const chart = setup({
  types: {
    events: {} as {
      readonly type: 'read' | 'delay' | 'promise' | 'listen';
      readonly replyTo: ReplyTo;
    },
  },
  actors: {
    work: fromPromise(() => new Promise<void>((resolve) => (finish = resolve))),
    listen: fromCallback(() => {}),
  },
  actions: { tell: ({ event, self }) => event.replyTo.send(self.getSnapshot().value) },
  delays: { anHour: 3_600_000 },
}).createMachine({
  initial: 'idle',
  on: { read: { actions: 'tell' } },
  states: {
    idle: { on: { delay: 'delayed', promise: 'working', listen: 'listening' } },
    delayed: { after: { anHour: 'done' } },
    working: { invoke: { src: 'work', onDone: 'done' } },
    listening: { invoke: { src: 'listen' } },
    done: {},
  },
});

async function setUp(
  options: Partial<ActorHandlerOptions> = {},
  behavior: () => KeyBehavior = () => chart,
) {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock });
  const failures: KeyFailure[] = [];
  const onError = (failure: KeyFailure) => failures.push(failure);
  const handler = actorHandler(behavior, { cacheSize: 1_024, clock, onError, ...options });
  const serve = async () => {
    const node = new Node({ nodeId: 'n', transport, shards: [0], handler, clock });
    void node.run();
    await node.started;
    return node;
  };
  const client = new Client({ transport, numShards: 1, clock });
  const send = async (key: string, type: string) => {
    client.notifyKey(key, type);
    await clock.quiet();
  };
  const read = async (key: string) =>
    JSON.parse(Buffer.from(await client.requestKey(key, 'read')).toString());
  return { clock, handler, failures, serve, node: await serve(), send, read };
}

describe('the machine of a key that receives no messages for a long time', () => {
  test('keeps running while it has a pending delay, and is stopped after two further idle minutes', async () => {
    const { clock, handler, send, read } = await setUp();
    await send('a', 'delay');
    await clock.pass(3_500_000);
    expect(await read('a')).toBe('delayed');
    await clock.pass(110_000);
    expect(await read('a')).toBe('done');
    await clock.pass(160_000);
    expect(handler.size).toBe(0);
  });

  test('keeps running until its invoked promise has settled', async () => {
    const { clock, handler, send, read } = await setUp();
    await send('a', 'promise');
    await clock.pass(600_000);
    finish();
    await clock.quiet();
    expect(await read('a')).toBe('done');
    await clock.pass(160_000);
    expect(handler.size).toBe(0);
  });

  test('is stopped even if it has an invoked callback actor, which may never finish', async () => {
    const { clock, handler, send } = await setUp();
    await send('a', 'listen');
    await clock.pass(160_000);
    expect(handler.size).toBe(0);
  });
});

test('a chart that fails with no pending request is reported once, with its key and the error', async () => {
  const broken = setup({
    actions: {
      fail: () => {
        throw new Error('broken');
      },
    },
  }).createMachine({
    on: { wait: '.soon' },
    initial: 'idle',
    states: { idle: {}, soon: { after: { 10: { actions: 'fail' } } } },
  });
  const { clock, failures, send } = await setUp({}, () => broken);
  await send('a', 'wait');
  await clock.pass(20);
  const error = {
    code: 'ACTOR_ENDED',
    reason: 'failed',
    message: 'The actor of the key failed: broken',
  };
  expect(failures).toMatchObject([{ key: 'a', error }]);
});

describe('the full cache of an `actorHandler`', () => {
  test('evicts idle machines before those with a pending delay', async () => {
    const { failures, send, read } = await setUp({ cacheSize: 2 });
    await send('a', 'delay');
    for (const key of ['b', 'c', 'd']) await read(key);
    expect([await read('a'), failures]).toEqual(['delayed', []]);
  });

  test('evicts the oldest machine if all have a pending delay, and reports its key to `onError`', async () => {
    const { handler, failures, send, read } = await setUp({ cacheSize: 2 });
    for (const key of ['a', 'b', 'c']) await send(key, 'delay');
    expect(handler.size).toBe(2);
    expect(failures).toMatchObject([{ key: 'a', error: { code: 'ACTOR_ENDED' } }]);
    expect(String(failures[0]?.error)).toContain('raise `cacheSize`');
    expect(await read('c')).toBe('delayed');
  });
});

test('a chart ends when its node releases the shard, and starts afresh when the shard returns', async () => {
  const { clock, handler, node, serve, send, read } = await setUp();
  await send('a', 'delay');
  await node.stop();
  await clock.quiet();
  expect(handler.size).toBe(0);
  await serve();
  expect(await read('a')).toBe('idle');
});

test('a node stops the machines of the shards that it gives to a joining node', async () => {
  const serve = async (nodeName: string, seeds: readonly string[] = []) => {
    const { cluster, id } = await LocalNode.start({ nodeName, seeds });
    const transport = meshTransport(cluster);
    const handler = actorHandler(() => chart, { cacheSize: 1_024 });
    const node = new Node({ transport, numShards: 16, handler });
    void node.run();
    await node.started;
    onTestFinished(() => handler.close());
    return { id, handler, node, client: new Client({ transport, numShards: 16 }) };
  };
  const { client, handler, id, node } = await serve('one');
  const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);
  for (const key of keys) client.notifyKey(key, 'delay');
  await expect.poll(() => handler.size).toBe(40);
  await serve('two', [id]);
  await expect.poll(() => node.shards.length).toBeLessThan(16);
  const kept = () => keys.filter((key) => node.shards.includes(client.shardOf(key))).length;
  await expect.poll(() => handler.size - kept()).toBe(0);
  expect(handler.size).toBeLessThan(40);
});

test.each([
  ['frozen', Object.freeze({ type: 'read' })],
  ['shared', { type: 'read' }],
  [
    'of a class',
    Object.freeze(
      new (class Read {
        readonly type = 'read';
      })(),
    ),
  ],
])(
  'the event that `toEvent` returns is never mutated, so it may be an object that is %s',
  async (_name, event) => {
    const { read } = await setUp({ toEvent: () => event });
    expect(await Promise.all([read('a'), read('a')])).toEqual(['idle', 'idle']);
    expect(event).toEqual({ type: 'read' });
  },
);

test('the inspector of a cluster sees the charts of keys, with their children', async () => {
  const events: InspectionEvent[] = [];
  const { cluster } = await LocalNode.start({
    nodeName: 'one',
    inspect: (event) => void events.push(event),
  });
  const handler = actorHandler((key) => (key === 'own' ? createActor(chart) : chart), {
    cacheSize: 1_024,
  });
  const transport = meshTransport(cluster);
  const node = new Node({ transport, numShards: 1, handler });
  void node.run();
  await node.started;
  const client = new Client({ transport, numShards: 1 });
  for (const key of ['own', 'other']) {
    client.notifyKey(key, 'promise');
    await client.requestKey(key, 'read');
  }
  const seen = events.filter(({ type }) => type === '@xstate.actor');
  const logics = seen.map(({ actorRef }) => Reflect.get(actorRef, 'logic'));
  expect(logics.filter((logic) => logic.config === chart.config)).toHaveLength(2);
  expect(seen.filter(({ actorRef }) => Reflect.get(actorRef, 'src') === 'work')).toHaveLength(2);
  await handler.close();
});
