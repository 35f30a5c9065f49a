import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as wait } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Server } from '../../src/actors/refs/behavior.ts';
import { actorHandler } from '../../src/sharding/keys/actor-handler.ts';
import { keyHandler } from '../../src/sharding/keys/key-handler.ts';
import { PerKey } from '../../src/sharding/keys/per-key.ts';
import type { ServerHandler } from '../../src/sharding/requests/transport.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';

const tenant = new AsyncLocalStorage<string>();

/**
 * Returns the AsyncLocalStorage value in which it starts, and then sets its own, which later
 * messages must not inherit.
 */
const work = async (type: string): Promise<string> => {
  const seen = tenant.getStore() ?? 'none';
  tenant.enterWith(`work of ${type}`);
  await wait(5);
  return seen;
};

const plain: ServerHandler = ({ type }) => work(type);
const server: Server<null, { readonly type: string }> = {
  init: () => null,
  handleCall: async ({ type }) => [await work(type), null],
  handleCast: () => null,
};

test.each<readonly [string, ServerHandler]>([
  ['handler', plain],
  ['handler of keys', keyHandler(() => plain)],
  ['handler of serial keys', keyHandler(() => plain, { serial: true })],
  [
    'function of a key',
    actorHandler(() => async (event) => work(Reflect.get(Object(event), 'type')), {
      cacheSize: 1_024,
    }),
  ],
  ['server of a key', actorHandler(() => server as Server, { cacheSize: 1_024 })],
])(
  'a %s does not inherit the AsyncLocalStorage context of the sender or of an earlier message',
  async (_name, handler) => {
    const transport = createMemoryTransport(onTestFinished, { maxConcurrentHandlers: 1 });
    await transport.subscribeShard(1, handler);
    const asked = Array.from({ length: 5 }, (_, index) =>
      tenant.run(`tenant ${index}`, () =>
        transport.request({ shard: 1, type: `${index}`, headers: { 'x-clstr-key': 'a' } }),
      ),
    );
    const seen = (await Promise.all(asked)).map((answer) => Buffer.from(answer).toString());
    expect(new Set(seen.map((text) => text.replaceAll('"', '')))).toEqual(new Set(['none']));
  },
);

test('a task of `PerKey` runs in the AsyncLocalStorage context of its caller', async () => {
  const tasks = new PerKey();
  const ran = ['a', 'b', 'c'].map((name) =>
    tenant.run(name, () =>
      tasks.run('key', async () => {
        await wait(1);
        return tenant.getStore();
      }),
    ),
  );
  expect(await Promise.all(ran)).toEqual(['a', 'b', 'c']);
});
