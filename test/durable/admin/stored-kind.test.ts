/** What guests see of entities, asleep or awake. */
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, fromPromise, fromTransition, setup } from 'xstate';
import { StoredKind } from '../../../src/durable/admin/stored-kind.ts';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { createGuest } from '../../../src/index.ts';
import { Inventory } from '../../../src/inventory/inventory.ts';
import { isStored } from '../../../src/inventory/machine-id.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { LocalNode } from '../../support/local-node.ts';

const DAY_MS = 86_400_000;

const machine = setup({
  types: { context: {} as { readonly password: string; readonly cents: number } },
  actors: { charge: fromPromise(() => new Promise<never>(() => {})) },
  delays: { patience: DAY_MS },
  actions: {
    add: assign({ cents: ({ context }) => context.cents + 1 }),
    print: () => {
      throw new Error('out of paper');
    },
  },
}).createMachine({
  ...{ id: 'order', initial: 'open', context: { password: 'x', cents: 0 } },
  states: {
    open: { on: { add: { actions: 'add' }, pay: 'paying', print: { actions: 'print' } } },
    paying: {
      initial: 'asked',
      on: { cancel: 'open' },
      after: { patience: 'open' },
      states: { asked: { on: { charge: 'charging' } }, charging: { invoke: { src: 'charge' } } },
    },
  },
});

async function shop() {
  const store = memoryStore();
  const options = { name: 'orders', machine, store, idleMs: 20 };
  const one = await LocalNode.start({ nodeName: 'one' });
  const two = await LocalNode.start({ nodeName: 'two', seeds: one.id });
  const nodes = [entities(one.cluster, options), entities(two.cluster, options)];
  await Promise.all(nodes.map(({ started }) => started));
  const guest = await createGuest({ seeds: one.id });
  onTestFinished(() => guest.stop());
  const tell = async (key: string, ...types: readonly string[]) => {
    for (const type of types) await nodes[0]?.get(key).ask({ type });
  };
  return { reader: new InventoryReader(guest), tell, ids: [one.id, two.id] };
}

test('counts, lists and views include sleeping entities', { tags: 'slow' }, async () => {
  const { reader, tell, ids } = await shop();
  const began = Date.now();
  await tell('a', 'add');
  await tell('b', 'pay');
  await tell('c', 'pay', 'charge');
  const total = async () =>
    (await reader.counts()).machines.find(({ machine: id }) => id === 'entity:orders');
  // Only the entity with a running invocation stays awake.
  await expect.poll(async () => (await total())?.running).toBe(1);
  await expect.poll(total).toMatchObject({
    ...{ total: 3, halted: 0 },
    states: {
      'order.open': { count: 1 },
      'order.paying': { count: 2 },
      'order.paying.asked': { count: 1 },
      'order.paying.charging': { count: 1 },
    },
  });
  expect(Object.keys((await total())?.shards ?? {}).sort()).toEqual([...ids].sort());

  const { rows } = await reader.list({ machine: 'entity:orders', state: 'paying' });
  expect(rows.map(({ key, state, due }) => [key, state, due])).toEqual([
    ['b', 'paying.asked', expect.any(Number)],
    // Its code is running, so it has no due time.
    ['c', 'paying.charging', null],
  ]);
  const first = await reader.list({ machine: 'entity:orders', limit: 2 });
  expect(first.rows.map(({ key }) => key)).toEqual(['a', 'b']);
  const rest = await reader.list({ machine: 'entity:orders', limit: 2, after: first.next ?? '' });
  expect([rest.rows.map(({ key }) => key), rest.next]).toEqual([['c'], null]);

  const asleep = await reader.show({ machine: 'entity:orders', key: 'b' });
  expect(asleep).toMatchObject({
    ...{ key: 'b', state: 'paying.asked', status: 'active', steps: [], invocations: [] },
    ...{ node: expect.toBeOneOf(ids), context: { cents: 0, password: '[hidden]' } },
    ...{ delays: [{ event: 'xstate.after.patience.order.paying' }], events: ['cancel', 'charge'] },
  });
  expect(asleep?.due).toBeGreaterThanOrEqual(began + DAY_MS - 1_000);
  const [awake] = await reader.find('c');
  expect(awake).toMatchObject({
    ...{ machine: 'entity:orders', invocations: [{ name: 'charge' }], due: null },
  });
  // On a busy host, the entity may have slept before its last event. It then reports only that
  // event.
  expect(awake?.steps.at(-1)).toMatchObject({ event: 'charge', state: 'paying.charging' });
  expect(await reader.show({ machine: 'entity:orders', key: 'none' })).toBeUndefined();
});

test('a list shows an entity that has moved to a state in which no entity was before', {
  tags: 'slow',
}, async () => {
  const { reader, tell } = await shop();
  const listed = async () => {
    const { rows } = await reader.list({ machine: 'entity:orders' });
    return rows.map(({ key, state }) => [key, state]);
  };
  await tell('a', 'add');
  expect(await listed()).toEqual([['a', 'open']]);
  await tell('a', 'pay');
  expect(await listed()).toEqual([['a', 'paying.asked']]);
});

test("listing entities works without the store's count query, which is slow in a large store", async () => {
  const fate = (statement: string) =>
    statement === 'count' ? ({ lost: 'refused' } as const) : null;
  const { cluster } = await LocalNode.start({ nodeName: 'one' });
  const options = { name: 'orders', machine, store: memoryStore({ fate }) };
  await entities(cluster, options).get('a').ask({ type: 'pay' });
  const { rows } = await new InventoryReader(cluster).list({ machine: 'entity:orders' });
  expect(rows.map(({ key, state }) => [key, state])).toEqual([['a', 'paying.asked']]);
});

test('a sleeping entity of an earlier version is counted and listed under its stored state', {
  tags: 'slow',
}, async () => {
  const store = memoryStore();
  const before = await LocalNode.start({ nodeName: 'one' });
  await entities(before.cluster, { name: 'orders', machine, store }).get('a').ask({ type: 'add' });
  await before.cluster.stop();
  const after = await LocalNode.start({ nodeName: 'two' });
  const renamed = createMachine({ id: 'order', initial: 'placed', states: { placed: {} } });
  const migrate = { 1: () => ({ value: 'placed', context: {} }) };
  const options = { name: 'orders', machine: renamed, version: 2, migrate, store };
  await entities(after.cluster, options).started;
  const reader = new InventoryReader(after.cluster);
  const [total] = (await reader.counts()).machines.filter(({ machine: id }) => isStored(id));
  expect(total?.states).toMatchObject({ 'order.open': { count: 1 } });
  const { rows } = await reader.list({ machine: 'entity:orders', state: 'open' });
  expect(rows.map(({ key }) => key)).toEqual(['a']);
});

test('an entity counts, and is stuck, under the new name of its renamed state', async () => {
  const store = memoryStore();
  const before = await LocalNode.start({ nodeName: 'one' });
  await entities(before.cluster, { name: 'orders', machine, store }).get('a').ask({ type: 'add' });
  await before.cluster.stop();
  const after = await LocalNode.start({ nodeName: 'two' });
  const states = { placed: { meta: { stuckAfterMs: 1 } } };
  const renamed = createMachine({ id: 'order', initial: 'placed', states });
  const migrate = { 1: { states: { open: 'placed' } } };
  const options = { name: 'orders', machine: renamed, version: 2, migrate, store };
  await entities(after.cluster, options).started;
  const { machines } = await new InventoryReader(after.cluster).counts();
  expect(machines.find(({ machine: id }) => isStored(id))?.states).toMatchObject({
    'order.placed': { count: 1, stuck: 1 },
  });
});

test('an entity with 60 parallel regions is counted and listed', { tags: 'slow' }, async () => {
  const names = Array.from({ length: 60 }, (_, index) => `region ${index} ${'x'.repeat(40)}`);
  const region = { initial: 'on', states: { on: {} } };
  const many = createMachine({
    ...{ id: 'many', type: 'parallel', on: { look: { actions: () => {} } } },
    states: Object.fromEntries(names.map((name) => [name, region])),
  });
  const { cluster } = await LocalNode.start({ nodeName: 'one' });
  const options = { name: 'many', machine: many, store: memoryStore() };
  await entities(cluster, options).get('a').ask({ type: 'look' });
  const reader = new InventoryReader(cluster);
  const [total] = (await reader.counts()).machines.filter(({ machine: id }) => isStored(id));
  expect(total?.total).toBe(1);
  const { rows } = await reader.list({ machine: 'entity:many' });
  expect(rows.map(({ key }) => key)).toEqual(['a']);
});

test('a halted entity shows its error', { tags: 'slow' }, async () => {
  const { reader, tell } = await shop();
  await tell('a', 'add');
  await tell('b', 'add');
  await tell('b', 'print').catch(() => {});
  const halted = async () => (await reader.list({ machine: 'entity:orders', isHalted: true })).rows;
  await expect.poll(halted).toMatchObject([{ key: 'b', halted: 'out of paper' }]);
  expect(await reader.show({ machine: 'entity:orders', key: 'b' })).toMatchObject({
    ...{ state: 'open', halted: 'out of paper', context: { cents: 1 } },
  });
});

test('entities without states are counted, listed and shown, too', async () => {
  const add = ({ sum }: { readonly sum: number }, _: { type: 'add' }) => ({ sum: sum + 1 });
  const { cluster } = await LocalNode.start({ nodeName: 'one' });
  const options = { name: 'sums', machine: fromTransition(add, { sum: 0 }), store: memoryStore() };
  const sums = entities(cluster, options);
  await sums.started;
  for (const key of ['a', 'b']) await sums.get(key).ask({ type: 'add' });
  const reader = new InventoryReader(cluster);
  const { machines } = await reader.counts();
  const total = machines.find(({ machine: id }) => id === 'entity:sums');
  expect(total).toMatchObject({ total: 2, halted: 0, states: { active: { count: 2 } } });
  const { rows } = await reader.list({ machine: 'entity:sums', state: 'active' });
  expect(rows).toMatchObject([
    { key: 'a', state: 'active', halted: null },
    { key: 'b', state: 'active', halted: null },
  ]);
  expect(await reader.find('b')).toMatchObject([{ machine: 'entity:sums', context: { sum: 1 } }]);
  const chart = total && (await reader.chart(total));
  expect(chart?.states.map(({ id }) => id)).toEqual(['plain', 'active', 'done']);
});

test('an entity without states is listed when it has halted', async () => {
  const logic = fromTransition((sum: number, { type }: { readonly type: string }, { self }) => {
    if (type === 'print') throw new Error('out of paper');
    // No caller waits for this event.
    if (type === 'order') setImmediate(() => self.send({ type: 'print' }));
    return sum + 1;
  }, 0);
  const { cluster } = await LocalNode.start({ nodeName: 'one' });
  const sums = entities(cluster, { name: 'sums', machine: logic, store: memoryStore() });
  await sums.get('a').ask({ type: 'add' });
  sums.get('a').send({ type: 'order' });
  const reader = new InventoryReader(cluster);
  const halted = async () => (await reader.list({ machine: 'entity:sums', isHalted: true })).rows;
  await expect.poll(halted).toMatchObject([{ key: 'a', state: 'active', halted: 'out of paper' }]);
  const { machines } = await reader.counts();
  expect(machines.find(({ machine: id }) => id === 'entity:sums')).toMatchObject({ halted: 1 });
});

test('repeated calls of `totals` reuse the count of stuck entities instead of querying the store each time', async () => {
  const clock = new TestClock();
  const inventory = new Inventory(clock);
  const states = { open: { meta: { stuckAfterMs: 1 } } };
  const machine = createMachine({ id: 'order', initial: 'open', states });
  const asked: string[] = [];
  const answer = (name: string, value: unknown) => async () => {
    asked.push(name);
    return value;
  };
  const store = {
    count: answer('count', { states: [{ state: 'open', count: 1, since: 0 }], halted: 0 }),
    states: answer('states', ['open']),
    stays: answer('stays', { count: 1, isCut: false }),
    feedLag: answer('feedLag', []),
    trouble: answer('trouble', { groups: [] }),
  };
  const unserved = { get: async () => [] };
  const retentions = { shortenings: () => [] };
  const host = { clock, store, ownerOf: () => null, owners: () => [], unserved, retentions };
  const kind = {
    name: 'orders',
    version: 1,
    migrations: {},
    feeds: [],
    index: new Map(),
    sorts: new Map(),
    machine: { source: machine },
  };
  const orders = new StoredKind(Object(kind), inventory, Object(host));
  const stuck = async () => (await orders.totals()).states['order.open']?.stuck;
  expect(await stuck()).toBe(1);
  for (let second = 1; second < 10; second += 1) {
    clock.advance(1_000);
    expect(await stuck()).toBe(1);
  }
  expect(asked.filter((name) => name === 'stays')).toHaveLength(2);
});
