/**
 * A development server with hot reloading calls `start` and `entities` again each time a file is
 * saved.
 */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { type ReplyTo, reply } from '../../../src/machine.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { exposureOf } from '../../../src/web/expose.ts';
import { expose } from '../../../src/web/index.ts';
import { LocalNode } from '../../support/local-node.ts';

const kindOf = (save: string, name = 'orders') =>
  defineKind({
    name,
    input: () => undefined,
    feeds: ['audit'],
    machine: createMachine({
      types: { events: {} as { type: 'save'; replyTo?: ReplyTo<string> } | { type: 'pay' } },
      initial: 'open',
      on: { save: { actions: reply(() => save) } },
      states: { open: { on: { pay: 'paid' } }, paid: {} },
    }),
  });

const start = async () => (await LocalNode.start({ nodeName: 'a', store: memoryStore() })).cluster;

test("`ifRunning: 'keep'` waits for the first start, and opens no other store", async () => {
  const cluster = createTestCluster();
  const unopened = { ...memoryStore(), open: () => Promise.reject(new Error('opened')) };
  const first = cluster.start({ nodeName: 'a', port: 0, store: memoryStore(), ifRunning: 'keep' });
  await cluster.start({ nodeName: 'b', store: unopened, ifRunning: 'keep' });
  expect(cluster.getLocalNodeId()).toMatch(/^a@/);
  await first;
  await expect(cluster.start({ nodeName: 'b' })).rejects.toThrow('already running');
  await cluster.stop();
});

test("`ifRunning: 'keep'` rejects with the failure of the first start", async () => {
  const cluster = createTestCluster();
  const store = { ...memoryStore(), open: () => Promise.reject(new Error('no disk')) };
  const starts = [1, 2].map(() => cluster.start({ port: 0, store, ifRunning: 'keep' }));
  await Promise.all(starts.map((each) => expect(each).rejects.toThrow('no disk')));
});

test.each([
  ['alone', []],
  ['beside another kind', ['parcels']],
])("`ifServed: 'replace'` runs the new code in loaded entities, %s", async (_, others) => {
  const cluster = await start();
  for (const name of others) entities(cluster, kindOf('other', name));
  const first = entities(cluster, kindOf('one'), { ifServed: 'replace' });
  const exposed = expose(first, { read: () => true, view: () => null, events: {} });
  const order = first.get('o');
  await order.ask({ type: 'pay' });
  entities(cluster, kindOf('two'), { ifServed: 'replace' });
  const last = kindOf('three');
  const third = entities(cluster, last, { ifServed: 'replace' });
  const during = order.snapshot();
  await third.started;
  expect(await during).toHaveProperty('value', 'paid');
  expect(await order.ask({ type: 'save' })).toBe('three');
  expect(await third.get('o').snapshot()).toHaveProperty('value', 'paid');
  expect(exposureOf(exposed)?.machine).toBe(last.machine);
});

test("`ifServed: 'keep'` ignores the new kind and store", async () => {
  const cluster = await start();
  await entities(cluster, kindOf('one')).get('o').ask({ type: 'pay' });
  const second = entities(cluster, kindOf('two'), { ifServed: 'keep', store: memoryStore() });
  await second.started;
  expect(await second.get('o').ask({ type: 'save' })).toBe('one');
  expect(await second.get('o').snapshot()).toHaveProperty('value', 'paid');
});

test.each([
  ['keep', 'one'],
  ['replace', 'two'],
] as const)(
  "after a reload with `ifServed: '%s'`, only the feed handler of code version %s runs",
  async (ifServed, save) => {
    const cluster = await start();
    const handled = new Set<string>();
    const load = async (name: string) => {
      const orders = entities(cluster, kindOf(name), { ifServed });
      orders.feed('audit', () => handled.add(name));
      await orders.started;
      return orders;
    };
    await load('one');
    await (await load('two')).get('o').ask({ type: 'pay' });
    await expect.poll(() => [...handled]).toEqual([save]);
  },
);

test("an `ifServed` other than 'keep' or 'replace' is refused", () => {
  expect(() => entities(createTestCluster(), kindOf('one'), Object({ ifServed: true }))).toThrow(
    "ifServed must be 'keep' or 'replace', got true",
  );
});
