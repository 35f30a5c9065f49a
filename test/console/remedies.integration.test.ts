/** The console advises and offers only the actions that can help an entity. */
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { type AnyStateMachine, createMachine, setup } from 'xstate';
import type { BatchResult } from '../../src/console/protocol/actions.ts';
import type { InstanceView, MachineView, Overview } from '../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore, sqliteStore } from '../../src/durable/index.ts';
import { runEntity, sequence, step } from '../../src/machine.ts';
import { LocalNode } from '../support/local-node.ts';
import { newFile } from '../support/sqlite.ts';
import { consoleOf } from './client.ts';

const RESOLVE =
  'An atMostOnce call may have taken effect. Ask the provider about each such entity, and record the outcome with Resolve on its page.';

/** Starts one kind for each entry, and halts its entity `a` with the same error. */
async function halted(atMostOnceByKind: Readonly<Record<string, boolean>>) {
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  for (const [name, atMostOnce] of Object.entries(atMostOnceByKind)) {
    const hangUp = () => Promise.reject(new Error('socket hang up'));
    const pay = step(hangUp, atMostOnce ? { atMostOnce } : { retries: 0 });
    const machine = setup({ actors: { pay } }).createMachine({ invoke: { src: 'pay' } });
    const kind = entities(cluster, defineKind({ name, machine }));
    await kind.create('a');
    await expect.poll(() => kind.count({ status: 'halted' })).toBe(1);
  }
  return consoleOf(cluster);
}

test('the overview and the page of a kind advise Resolve for a halt in an `atMostOnce` call', async () => {
  const { view } = await halted({ payouts: true });
  const problems = [{ detail: RESOLVE, needsResolve: true }];
  expect(await view<Overview>('overview')).toMatchObject({ problems });
  expect(await view<MachineView>('machine', { machine: 'entity:payouts' })).toMatchObject({
    problems,
  });
});

test.each([
  [true, true, RESOLVE],
  [true, false, `${RESOLVE} For the others: Fix the cause, then retry.`],
  [false, false, 'Fix the cause, then retry.'],
])(
  'the advice for a cause in two kinds fits their steps, whose `atMostOnce` is %s and %s',
  async (payouts, refunds, detail) => {
    const { view } = await halted({ payouts, refunds });
    expect((await view<Overview>('overview')).problems).toMatchObject([{ detail }]);
  },
);

const ORDERS = { machine: 'entity:orders' };

/** Stores the idle entity `orders/a`, and then serves its kind with another machine. */
async function redeployed(machine: AnyStateMachine) {
  const store = memoryStore();
  const former = await LocalNode.start({ store });
  const first = createMachine({ context: { cents: 5 }, initial: 'open', states: { open: {} } });
  await entities(former.cluster, defineKind({ name: 'orders', machine: first })).create('a');
  await former.cluster.stop();
  const { cluster } = await LocalNode.start({ store });
  await entities(cluster, defineKind({ name: 'orders', machine }), { ifIncompatible: 'serve' })
    .started;
  return consoleOf(cluster);
}

test('the context of an idle entity includes the fields of `meta.ifMissing`, and hides secret ones', async () => {
  const ifMissing = { currency: 'EUR', password: 'swordfish' };
  const { view } = await redeployed(
    createMachine({
      context: { cents: 0, ...ifMissing },
      meta: { ifMissing },
      initial: 'open',
      states: { open: {} },
    }),
  );
  const { context } = await view<InstanceView>('instance', { ...ORDERS, key: 'a' });
  expect(context).toEqual({ cents: 5, currency: 'EUR', password: '[hidden]' });
});

test('an idle entity in a removed state is listed as unreadable, without "Retry all"', async () => {
  const { view } = await redeployed(
    createMachine({
      context: { cents: 0, tip: 0 },
      meta: { ifMissing: { tip: 0 } },
      initial: 'unpaid',
      states: { unpaid: {} },
    }),
  );
  expect(await view('machine', { ...ORDERS, prefix: 'a' })).toMatchObject({
    page: { rows: [{ key: 'a', isUnreadable: true }] },
    listsHalted: false,
  });
});

test.each([
  [{ prefix: 'a' }, true],
  [{ prefix: 'b' }, false],
  [{ status: 'halted' }, true],
  [{ status: 'halted', prefix: 'b' }, false],
])(
  'if only `a` has halted, whether the filter %j offers "Retry all" is %s',
  async (filter, listsHalted) => {
    const { view } = await halted({ orders: false });
    expect(await view('machine', { ...ORDERS, ...filter })).toMatchObject({ listsHalted });
  },
);

test('a refusal to retry failed jobs begins with its explanation', async () => {
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  const decline = () => Promise.reject(Object.assign(new Error('declined'), { retryable: false }));
  const machine = sequence().step('pay', decline, { atMostOnce: true, mayFail: true }).done();
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  await orders.create('a');
  await expect.poll(() => orders.count({ in: 'failed' })).toBe(1);
  const { causes } = await consoleOf(cluster).api<BatchResult>(
    'retry-many',
    { ...ORDERS, state: 'sequence.failed' },
    { body: { after: null, keys: ['a'], failed: true } },
  );
  expect(causes).toMatchObject([
    { cause: expect.stringMatching(/^the step .pay. has atMostOnce/) },
  ]);
});

test('after a corrupt child is deleted, the page of its parent marks it as missing, and Resolve lets the parent continue', async () => {
  const file = newFile();
  const charge = runEntity('charges', { cancel: null });
  const machine = setup({ actors: { charge } }).createMachine({
    initial: 'paying',
    states: {
      paying: {
        invoke: { id: 'charge', src: 'charge', input: { key: 'c', input: {} }, onDone: 'paid' },
      },
      paid: {},
    },
  });
  const start = async () => {
    const { cluster } = await LocalNode.start({ store: sqliteStore(file) });
    const charges = entities(cluster, defineKind({ name: 'charges', machine: createMachine({}) }));
    return { cluster, charges, orders: entities(cluster, defineKind({ name: 'orders', machine })) };
  };
  const former = await start();
  await former.orders.create('a');
  await expect.poll(() => former.charges.count()).toBe(1);
  await former.cluster.stop();
  using database = new DatabaseSync(file);
  database.exec(`update chartmesh_entity set body = x'c1c1c1' where kind = 'charges'`);
  const { cluster, charges, orders } = await start();
  await Promise.all([charges.started, orders.started]);
  expect(await consoleOf(cluster).view('machine', { machine: 'entity:charges' })).toMatchObject({
    page: { rows: [{ key: 'c', isUnreadable: true }] },
  });
  await charges.forget('c');

  const { view, api } = consoleOf(cluster);
  const place = { ...ORDERS, key: 'a' };
  const { status, work } = await view<InstanceView>('instance', place);
  expect({ status, work }).toMatchObject({
    status: 'active',
    work: [{ awaited: { isMissing: true } }],
  });
  await api('resolve', place, {
    body: { step: 'charge', idempotencyKey: work[0]?.idempotencyKey },
  });
  expect((await orders.get('a').snapshot())?.value).toBe('paid');
});
