import { expect, onTestFinished, test } from 'vitest';
import type { MemoryTransportOptions } from '../../src/sharding/carriers/memory.ts';
import { Client } from '../../src/sharding/client/client.ts';
import { type KeyHandler, keyHandler } from '../../src/sharding/keys/key-handler.ts';
import type { CreateForKey } from '../../src/sharding/keys/key-options.ts';
import { Node } from '../../src/sharding/node/node.ts';
import type { ServerHandler } from '../../src/sharding/requests/transport.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';
import { PatientClock } from './patient-clock.ts';

type Wrap = (keyed: KeyHandler, clock: PatientClock) => ServerHandler;

/** Starts a node whose handler is a wrapper (middleware) around a serial `keyHandler`. */
async function setUp(wrap: Wrap, options: MemoryTransportOptions = {}, create?: CreateForKey) {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock, ...options });
  const client = new Client({ transport, numShards: 1, clock });
  const ends = new Map<string, () => void>();
  const works: ServerHandler = ({ type }) =>
    new Promise((resolve) => ends.set(type, () => resolve(type)));
  const keyed = keyHandler(create ?? (() => works), { serial: true, clock });
  const node = new Node({ transport, shards: [0], handler: wrap(keyed, clock), clock });
  void node.run();
  await node.started;
  const ask = async (key: string, type: string) => {
    const asked = client.requestKey(key, type, '', { timeoutMs: 10_000 });
    return asked.then(
      (answer) => Buffer.from(answer).toString(),
      ({ code, delivered }) => `${code} ${delivered}`,
    );
  };
  const end = async (type: string) => {
    ends.get(type)?.();
    await clock.quiet();
  };
  return { clock, transport, client, node, ask, end, begun: () => [...ends.keys()] };
}

test('a serial key keeps working when a wrapper handler answers a message that is still queued for that key', async () => {
  let store = () => {};
  const stored = new Promise<void>((resolve) => {
    store = resolve;
  });
  const orBusy: Wrap = (keyed, clock) => (envelope, context) => {
    const busy = new Promise<string>((resolve) => clock.setTimeout(() => resolve('busy'), 500));
    const result = Promise.resolve(keyed(envelope, context));
    if (envelope.type === 'first') return result.then((value) => stored.then(() => value));
    return Promise.race([result, busy]);
  };
  const { clock, transport, ask, end, begun } = await setUp(orBusy, { maxConcurrentHandlers: 2 });
  const asked = [ask('a', 'first'), ask('a', 'second'), ask('a', 'third')];
  const other = ask('b', 'other');
  await clock.quiet();
  await end('first');
  // Both slots are in use: one handler stores its message, and one works.
  expect(begun()).toEqual(['first', 'other']);
  await clock.pass(500);
  store();
  await clock.quiet();
  expect([await other, await Promise.all(asked)]).toEqual(['busy', ['first', 'busy', 'busy']]);
  const fourth = ask('a', 'fourth');
  for (const type of ['second', 'third', 'fourth']) await end(type);
  expect([await fourth, begun()]).toEqual([
    'fourth',
    ['first', 'other', 'second', 'third', 'fourth'],
  ]);
  expect(transport.load()).toMatchObject({ working: 0, waiting: 0 });
});

/** Records each message before its key receives the message. */
const storing =
  (stored: string[]): Wrap =>
  (keyed) =>
  async (envelope, context) => {
    await Promise.resolve();
    stored.push(envelope.type);
    return keyed(envelope, context);
  };

test('a message that has passed a wrapper handler and is queued for its serial key is still handled when the node stops', async () => {
  const stored: string[] = [];
  const { clock, node, ask, end } = await setUp(storing(stored));
  const asked = [ask('a', 'first'), ask('a', 'second')];
  await clock.pass(0);
  await clock.quiet();
  const stopped = node.stop();
  await clock.quiet();
  await end('first');
  await end('second');
  await stopped;
  expect([await Promise.all(asked), stored]).toEqual([
    ['first', 'second'],
    ['first', 'second'],
  ]);
});

test('a message that has passed a wrapper handler and fails in the queue of its serial key is reported as delivered', async () => {
  const { clock, transport, client, ask } = await setUp(storing([]), { handlerTimeoutMs: 1_000 });
  const controller = new AbortController();
  const asked = [ask('a', 'first'), ask('a', 'second')];
  await clock.pass(500);
  const late = ask('a', 'third');
  const { signal } = controller;
  const given = client.requestKey('a', 'fourth', '', { signal }).catch(({ code }) => code);
  await clock.pass(500);
  expect(await Promise.all(asked)).toEqual(['HANDLER_TIMEOUT yes', 'HANDLER_TIMEOUT yes']);
  controller.abort();
  expect(await given).toBe('REQUEST_CANCELLED');
  await transport.close({ timeoutMs: 0 });
  expect(await late).toBe('TRANSPORT_CLOSED yes');
});

test('a message that has passed a wrapper handler and is queued for its serial key does not block other handlers', async () => {
  const stored: string[] = [];
  const create: CreateForKey = (key) => async (_envelope, context) =>
    key === 'a' ? client.requestKey('b', 'inner', '', { within: context }) : key;
  const { clock, client, ask } = await setUp(storing(stored), { maxConcurrentHandlers: 1 }, create);
  const asked = ['1', '2', '3', '4'].map((type) => ask('a', type));
  await clock.pass(10_000);
  expect(await Promise.all(asked)).toEqual(['b', 'b', 'b', 'b']);
});

test('if a wrapper handler continues after its key handler has failed, it occupies a slot again and is subject to the handler timeout', async () => {
  const instead: Wrap = (keyed) => (envelope, context) =>
    Promise.resolve(keyed(envelope, context)).catch(() => new Promise<undefined>(() => {}));
  let refuse = () => {};
  const create = () =>
    new Promise<ServerHandler>((_resolve, reject) => {
      refuse = () => reject(new RangeError('not yet'));
    });
  const limits = { maxConcurrentHandlers: 2, handlerTimeoutMs: 1_000 };
  const { clock, transport, ask } = await setUp(instead, limits, create);
  const asked = [ask('a', 'first'), ask('a', 'second')];
  await clock.pass(500);
  refuse();
  await clock.quiet();
  void ask('b', 'other');
  await clock.quiet();
  expect(transport.load()).toMatchObject({ working: 2, waiting: 1 });
  await clock.pass(1_000);
  expect(await Promise.all(asked)).toEqual(['HANDLER_TIMEOUT yes', 'HANDLER_TIMEOUT yes']);
});
