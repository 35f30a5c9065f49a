/** Lists never silently miss records that another version or release has written. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import type { WriteRequest } from '../../../src/durable/store/entity-store.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { IndexedOrders, kindWith, orderWith } from './indexed-orders.ts';
import { expectOutdated, filled, indexed, OF_ANN, plain } from './old-records.fixtures.ts';

/** Returns a function that gives the number of scans since it was last called. */
function countScans(): () => number {
  const spy = vi.spyOn(MemorySession.prototype, 'scanShapes');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.splice(0).length;
}

/** Changes a row as a writer would that does not flag the change. */
async function rewrite(
  shop: IndexedOrders,
  key: string,
  change: (old: WriteRequest) => WriteRequest,
) {
  const { sim } = shop;
  const session = await sim.store.open('default', sim.clock);
  const shard = shardOf(key);
  const life = (await sim.settle(session.shards())).find((row) => row.shard === shard)?.life ?? 0;
  const name = { kind: 'orders', key, shard, life };
  const { tag: was, body, columns } = await sim.settle(session.read({ ...name, was: null }));
  if (columns === null) throw new Error(`no entity ${key}`);
  const request = change({ ...name, was, tag: 1, body, columns, due: null, once: [] });
  expect(await sim.settle(session.write(request))).toBe(true);
}

test('adding an index leaves the existing indexes usable', async () => {
  const shop = await filled(indexed);
  await shop.deploy(kindWith(['seats', 'customer']));
  await expectOutdated(shop, { where: { seats: 1 } }, 'without the index "seats"');
  expect(await shop.keys(OF_ANN)).toBe('a c');
});

test('records are scanned once to check an index, and not again after a restart', async () => {
  const shop = await filled(plain);
  await shop.deploy(indexed);
  const scans = countScans();
  for (const _ of [1, 2]) await expectOutdated(shop, OF_ANN, 'without the index');
  expect(scans()).toBe(1);
  await shop.migrate(indexed);
  expect(await shop.keys(OF_ANN)).toBe('a c');
  scans();
  await shop.deploy(indexed);
  await shop.add('d', { customer: 'ann' });
  expect([await shop.keys(OF_ANN), await shop.keys({ in: 'open' })]).toEqual(['a c d', 'a b d']);
  expect(scans()).toBe(0);
});

test('`in` follows the states of migrations, and items are migrated', async () => {
  const shop = await filled(indexed);
  const first = { states: { open: 'waiting' }, context: (old: object) => ({ ...old, eur: true }) };
  const migrate = { 1: first, 2: { states: { waiting: 'unpaid' } } };
  await shop.deploy(kindWith(['customer'], { machine: orderWith('unpaid'), version: 3, migrate }));
  await shop.add('d', { customer: 'ann' }, 'remind');
  expect(await shop.keys({ in: 'unpaid' })).toBe('a b d');
  expect(await shop.keys({ in: 'unpaid.reminded' })).toBe('b d');
  expect(await shop.sim.settle(shop.orders().list({ in: 'unpaid', ...OF_ANN }))).toMatchObject([
    { key: 'a', value: { unpaid: 'fresh' }, context: { eur: true } },
    { key: 'd' },
  ]);
});

test("`in` resolves a state name by each record's version, even if a migration swaps two names", async () => {
  const flat = (initial: string) => createMachine({ initial, states: { x: {}, y: {} } });
  const shop = await IndexedOrders.start(kindWith([], { machine: flat('x') }));
  await shop.add('old', {});
  const migrate = { 1: { states: { x: 'y', y: 'x' } } };
  await shop.deploy(kindWith([], { machine: flat('x'), version: 2, migrate }));
  await shop.add('new', {});
  expect([await shop.keys({ in: 'x' }), await shop.keys({ in: 'y' })]).toEqual(['new', 'old']);
});

test('an entity whose state has gained child states is listed in the initial one', async () => {
  const machine = createMachine({ initial: 'open', states: { open: {} } });
  const shop = await IndexedOrders.start(kindWith([], { machine }));
  await shop.add('a', {});
  await shop.deploy(plain);
  expect(await shop.keys({ in: 'open.fresh' })).toBe('a');
});

test('a migration that is a function makes only filters with `in` fail as outdated', async () => {
  const shop = await filled(indexed);
  const next = kindWith(['customer'], { version: 2, migrate: { 1: (old) => old } });
  await shop.deploy(next);
  await expectOutdated(shop, { in: 'open' }, 'has version 1, and migrate[1] is a function');
  expect([await shop.keys(OF_ANN), await shop.keys({ status: 'done' })]).toEqual(['a c', 'c']);
  await shop.migrate(next);
  expect(await shop.keys({ in: 'open' })).toBe('a b');
});

test('during a deploy, an old node lists by the state names of its own version', async () => {
  const shop = await filled(plain, plain);
  const migrate = { 1: { states: { open: 'unpaid' } } };
  await shop.deploy(kindWith([], { machine: orderWith('unpaid'), version: 2, migrate }), 'n2');
  await shop.add('d', {});
  expect(await shop.keys({ in: 'open' }, 'n1')).toBe('a b d');
  expect(await shop.keys({ in: ['open.reminded', 'closed'] }, 'n1')).toBe('b c');
  expect(await shop.keys({ in: 'unpaid' }, 'n2')).toBe('a b d');
});

test('an old node also finds the entities that a migration moves out of a state', async () => {
  const shop = await filled(plain, plain);
  const machine = createMachine({
    initial: 'open',
    states: {
      open: { initial: 'fresh', states: { fresh: {} } },
      overdue: {},
      closed: { type: 'final' },
    },
  });
  const migrate = { 1: { states: { 'open.reminded': 'overdue' } } };
  await shop.deploy(kindWith([], { machine, version: 2, migrate }), 'n2');
  await shop.add('d', {});
  expect(await shop.keys({ in: 'open' }, 'n1')).toBe('a b d');
});

test('a list by state on an old node fails as outdated if a migration merges that state into another', async () => {
  const shop = await filled(plain, plain);
  const migrate = { 1: { states: { 'open.reminded': 'paid' } } };
  await shop.deploy(kindWith([], { version: 2, migrate }), 'n2');
  await shop.add('d', {}, 'pay');
  await expectOutdated(shop, { in: 'open' }, 'has version 2, and no migration leads');
});

test('a list by state on an old node fails as outdated if a migration moves another state into that one', async () => {
  const shop = await filled(plain, plain);
  const migrate = { 1: { states: { breaking: 'open.reminded' } } };
  await shop.deploy(kindWith([], { version: 2, migrate }), 'n2');
  await shop.add('d', {});
  await expectOutdated(shop, { in: 'open' }, 'has version 2, and no migration leads');
  expect(await shop.keys({ in: ['open', 'breaking'] }, 'n1')).toBe('a b d');
});

test("a list by state on an old node fails as outdated if the new version's migration is a function", async () => {
  const shop = await filled(plain, plain);
  const next = kindWith([], { version: 2, migrate: { 1: (old) => old } });
  await shop.deploy(next, 'n2');
  await shop.sim.settle(shop.orders().forget('c'));
  for (const key of 'ab') await shop.ask(key, { type: 'set', values: {} });
  expect(await shop.keys({ in: 'open' }, 'n2')).toBe('a b');
  await expectOutdated(shop, { in: 'open' }, 'has version 2, and no migration leads');
});

test('after a rollback, `in` needs a downgrade migration', async () => {
  const shop = await filled(plain);
  expect(await shop.keys({ in: 'open' })).toBe('a b');
  const migrate = { 1: { states: { open: 'unpaid' } } };
  await shop.deploy(kindWith([], { machine: orderWith('unpaid'), version: 2, migrate }));
  await shop.add('d', {});
  await shop.deploy(plain);
  await expectOutdated(shop, { in: 'open' }, '"d" has version 2, and no migration leads');
  expect((await shop.sim.settle(shop.orders().list({ after: 'c' })))[0]?.halted).toMatch(/version/);
  await shop.deploy(kindWith([], { migrate: { 2: { states: { unpaid: 'open' } } } }));
  expect(await shop.keys({ in: 'open' })).toBe('a b d');
});

test('records of format 1, which have no status column, are listed under the status that their state implies', async () => {
  const shop = await filled(plain);
  for (const key of 'ac') {
    const old = { status: null, born: null, revision: null };
    await rewrite(shop, key, (row) => ({ ...row, columns: { ...row.columns, ...old } }));
  }
  await shop.deploy(indexed);
  expect(await shop.keys({ status: 'active' })).toBe('a b');
  expect(await shop.keys({ status: 'done' })).toBe('c');
  expect(await shop.keys({ in: 'open' })).toBe('a b');
  await expectOutdated(shop, OF_ANN, 'the entity "a"');
});

test.each([
  ['a table', { version: 2, migrate: { 1: { states: { open: 'unpaid' } } } }, 'a b'],
  ['a function', { version: 2, migrate: { 1: (old: object) => old } }, 'outdated'],
  ['nothing', { version: 2 }, 'outdated'],
])(
  '`in` finds records of format 1 whose version the store has not noted, or fails as outdated (migration: %s)',
  async (_, next, expected) => {
    const shop = await filled(plain);
    const { sim } = shop;
    for (const key of 'abc') {
      await rewrite(shop, key, (row) => ({ ...row, columns: { ...row.columns, status: null } }));
    }
    const session = await sim.store.open('default', sim.clock);
    const { notes } = await sim.settle(session.shapes('orders'));
    await sim.settle(session.noteShapes('orders', [], notes));
    await shop.deploy(kindWith([], { machine: orderWith('unpaid'), ...Object(next) }));
    expect(await shop.keys({ in: 'unpaid' }).catch(({ reason }) => reason)).toBe(expected);
  },
);

test('a record that cannot be read is listed as halted, and fails no page', async () => {
  const shop = await filled(plain);
  await rewrite(shop, 'a', (row) => ({ ...row, body: Uint8Array.of(1) }));
  expect(await shop.sim.settle(shop.orders().list({ in: 'open' }))).toMatchObject([
    { key: 'a', value: { open: 'fresh' }, halted: expect.stringContaining('cannot be restored') },
    { key: 'b', context: { customer: 'bob' } },
  ]);
});
