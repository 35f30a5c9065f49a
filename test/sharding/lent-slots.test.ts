import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Server } from '../../src/actors/refs/behavior.ts';
import { Client } from '../../src/sharding/client/client.ts';
import { Envelope } from '../../src/sharding/envelope/envelope.ts';
import { actorHandler } from '../../src/sharding/keys/actor-handler.ts';
import { keyHandler } from '../../src/sharding/keys/key-handler.ts';
import { type HandlerFailure, Node } from '../../src/sharding/node/node.ts';
import type { HandlerContext } from '../../src/sharding/requests/transport.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';
import { asking, codeOf } from './lent-slots.fixtures.ts';
import { PatientClock } from './patient-clock.ts';

test('a handler whose nested request is refused immediately keeps its slot, so `maxConcurrentHandlers` is not exceeded', async () => {
  const transport = createMemoryTransport(onTestFinished, { maxConcurrentHandlers: 1 });
  const closed = createMemoryTransport(onTestFinished);
  await closed.close();
  let [working, most] = [0, 0];
  await transport.subscribeShard(0, async (_envelope, context) => {
    const inner = closed.request(new Envelope({ shard: 0, type: 'inner' }), { within: context });
    await inner.catch(() => {});
    working += 1;
    most = Math.max(most, working);
    await setImmediate();
    working -= 1;
  });
  const asked = Array.from({ length: 20 }, () =>
    transport.request(new Envelope({ shard: 0, type: 'outer' })),
  );
  await Promise.all(asked);
  expect(most).toBe(1);
});

test.each([
  { maxConcurrentHandlers: 1 },
  { maxConcurrentHandlers: 4 },
  { maxConcurrentPerShard: 1 },
])('messages queued for a serial key do not block other keys: %o', async (options) => {
  const { transport, ask } = await asking(options);
  const asked = Array.from({ length: 20 }, () => ask('a'));
  expect(await Promise.all(asked)).toEqual(Array(20).fill('b'));
  expect(transport.load()).toMatchObject({ working: 0, waiting: 0 });
});

test('messages queued for a serial `actorHandler` key do not block other keys', async () => {
  const transport = createMemoryTransport(onTestFinished, { maxConcurrentHandlers: 1 });
  const client = new Client({ transport, numShards: 1 });
  const server: Server<null, { readonly key: string; readonly context: HandlerContext }> = {
    init: () => null,
    handleCall: async ({ key, context }) => {
      if (key === 'b') return ['b', null];
      return [await client.requestKey('b', 'Ask', '', { within: context }), null];
    },
    handleCast: () => null,
  };
  const handler = actorHandler(() => server as Server, {
    cacheSize: 1_024,
    serial: true,
    toEvent: (envelope, context) => ({ key: envelope.getHeader('x-clstr-key'), context }),
  });
  await transport.subscribeShard(0, handler);
  const asked = Array.from({ length: 10 }, () => client.requestKey('a', 'Ask'));
  const answers = (await Promise.all(asked)).map((answer) => Buffer.from(answer).toString());
  expect(answers).toEqual(Array(10).fill('"b"'));
  await handler.close();
});

test('the concurrency limit holds when many serial keys become ready at once', async () => {
  const { ask, most } = await asking({ maxConcurrentHandlers: 3 });
  const keys = Array.from({ length: 200 }, (_, index) => `${index % 20}`);
  expect(await Promise.all(keys.map((key) => ask(key)))).toEqual(keys);
  expect(most()).toBe(3);
});

test('messages queued for a serial key count against the limits on waiting requests and bytes', async () => {
  const limits = { maxConcurrentHandlers: 2, maxWaitingRequests: 5, maxWaitingBytes: 1_000 };
  for (const [bytes, waiting] of [
    [10, 5],
    [400, 2],
  ] as const) {
    const { clock, transport, ask } = await asking(limits);
    const asked = Array.from({ length: 20 }, () => ask('c', 'x'.repeat(bytes)).catch(codeOf));
    await setImmediate();
    expect(transport.load()).toMatchObject({ working: 1 + waiting, waiting: 0 });
    const refused = Array(19 - waiting).fill('SHARD_OVERLOADED');
    expect(await Promise.all(asked)).toEqual([...Array(1 + waiting).fill('c'), ...refused]);
    await clock.quiet();
    expect(transport.load()).toMatchObject({ working: 0, waiting: 0 });
  }
});

test('time in the queue of a serial key counts toward the request timeout, but not toward the handler timeout', async () => {
  const clock = new PatientClock();
  const limits = { clock, handlerTimeoutMs: 100 };
  const transport = createMemoryTransport(onTestFinished, limits);
  const begun: string[] = [];
  const handler = keyHandler(
    () =>
      async ({ type }, context) => {
        begun.push(`${type} ${context.remainingMs()}`);
        await new Promise<void>((resolve) => clock.setTimeout(resolve, 80));
        return type;
      },
    { serial: true, clock },
  );
  await transport.subscribeShard(0, handler);
  const client = new Client({ transport, numShards: 1, clock });
  const asked = [1_000, 1_000, 150, 1_000].map((timeoutMs, index) =>
    client
      .requestKey('a', `${index}`, '', { timeoutMs })
      .then((answer) => Buffer.from(answer).toString(), codeOf),
  );
  await clock.pass(300);
  expect(await Promise.all(asked)).toEqual(['0', '1', 'REQUEST_TIMEOUT', '3']);
  expect(begun).toEqual(['0 100', '1 100', '3 100']);
});

test('queued messages are refused when their node stops, and the node reports no failure', async () => {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock });
  const client = new Client({ transport, numShards: 1, clock });
  const begun: string[] = [];
  const handler = keyHandler(
    () =>
      async ({ type }) => {
        begun.push(type);
        await clock.quiet();
        return type;
      },
    { serial: true, clock },
  );
  const node = new Node({ transport, shards: [0], handler, clock });
  const failures: HandlerFailure[] = [];
  node.failures$.subscribe((failure) => failures.push(failure));
  void node.run();
  await node.started;
  const asked = ['one', 'two', 'three'].map((type) =>
    client.requestKey('a', type).then((answer) => Buffer.from(answer).toString(), codeOf),
  );
  await setImmediate();
  await node.stop();
  expect(await Promise.all(asked)).toEqual(['one', 'NO_SHARD_SUBSCRIBER', 'NO_SHARD_SUBSCRIBER']);
  expect([begun, failures]).toEqual([['one'], []]);
});
