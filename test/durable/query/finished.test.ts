/** Finished entities neither slow down nor break queries about active entities. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { check, migrateAll } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { aged, byFunction, OUTDATED } from './finished.fixtures.ts';
import { IndexedOrders, kindWith, orderWith } from './indexed-orders.ts';

test('an old finished record fails only the lists that could match it', async () => {
  const shop = await aged(byFunction);
  const where = { customer: 'ann' };
  expect(await shop.keys({ in: 'open' })).toBe('new');
  expect(await shop.keys({ in: 'open.fresh', where })).toBe('new');
  expect(await shop.keys({ status: 'active', where })).toBe('new');
  expect(await shop.keys({ status: 'halted', where })).toBe('');
  for (const filter of [{ in: 'closed' }, { in: ['open', 'closed'] }, { where }]) {
    expect(await shop.outcome(shop.orders().list(filter))).toMatchObject(OUTDATED);
  }
});

test('the first list by state scans no records if every migration is a table rather than a function', async () => {
  const migrate = { 1: { states: { open: 'unpaid' } } };
  const shop = await aged(
    kindWith([], { machine: orderWith('unpaid'), version: 2, migrate }),
    'old',
  );
  const scans = vi.spyOn(MemorySession.prototype, 'scanShapes');
  onTestFinished(() => scans.mockRestore());
  expect(await shop.keys({ in: 'unpaid' })).toBe('new old');
  expect(scans).not.toHaveBeenCalled();
});

test('with skipFinished, migrateAll makes the lists of open orders work', async () => {
  const shop = await aged(byFunction, 'old');
  const { sim } = shop;
  const options = { store: sim.store, skipFinished: true };
  expect(await shop.outcome(shop.orders().list({ in: 'open' }))).toMatchObject(OUTDATED);
  expect(await sim.settle(migrateAll(byFunction, options))).toMatchObject({
    total: 2,
    migrated: 1,
  });
  expect(await shop.keys({ in: 'open' })).toBe('new old');
  expect(await shop.check(byFunction)).toMatchObject({ total: 3, outdated: 1 });
});

test('check says when it has skipped all entities, and still notices a wrong cluster', async () => {
  const shop = await IndexedOrders.start(byFunction);
  await shop.add('closed', {}, 'pay', 'close');
  const checked = (more: object) =>
    shop.outcome(check(byFunction, { store: shop.sim.store, skipFinished: true, ...more }));
  expect(await checked({})).toMatchObject({ ok: true, total: 0, allFinished: true });
  expect(await checked({ clusterName: 'other' })).toMatchObject({
    ok: false,
    otherClusters: ['default'],
  });
  expect(await checked({ skipFinished: 'yes' })).toMatchObject({
    message: expect.stringContaining('skipFinished must be true or false'),
  });
});

test.each([
  ['a table', { states: { paid: 'packing' } }],
  ['a function', (old: object) => ({ ...old, value: 'packing' })],
])(
  'a list of active entities includes one whose state became final in a version that migrates it by %s',
  async (_, migration) => {
    const machineWith = (paid: { type?: 'final' }) =>
      createMachine({
        initial: 'open',
        states: { open: { on: { pay: 'paid' } }, packing: {}, paid },
      });
    const shop = await IndexedOrders.start(kindWith([], { machine: machineWith({}) }));
    await shop.add('old', {}, 'pay');
    const machine = machineWith({ type: 'final' });
    await shop.deploy(kindWith([], { machine, version: 2, migrate: Object({ 1: migration }) }));
    await shop.add('new', {}, 'pay');
    expect(await shop.keys({ status: 'active' })).toBe('old');
  },
);

test('an entity stays active in a state that became final without a new version', async () => {
  const machineWith = (paid: { type?: 'final' }) =>
    createMachine({ initial: 'open', states: { open: { on: { pay: 'paid' } }, paid } });
  const shop = await IndexedOrders.start(kindWith([], { machine: machineWith({}) }));
  await shop.add('old', {}, 'pay');
  await shop.deploy(kindWith([], { machine: machineWith({ type: 'final' }) }));
  await shop.add('new', {}, 'pay');
  expect(await shop.keys({ status: 'active' })).toBe('old');
});

test('a list of active entities includes one from an intermediate version in which its state was not final', async () => {
  const machineWith = (paid: { type?: 'final' }) =>
    createMachine({
      initial: 'open',
      states: { open: { on: { pay: 'paid' } }, packing: {}, paid },
    });
  const machine = machineWith({ type: 'final' });
  const shop = await IndexedOrders.start(kindWith([], { machine }));
  await shop.add('first', {}, 'pay');
  await shop.deploy(kindWith([], { machine: machineWith({}), version: 2, migrate: { 1: {} } }));
  await shop.add('second', {}, 'pay');
  const migrate = { 1: {}, 2: { states: { paid: 'packing' } } };
  await shop.deploy(kindWith([], { machine, version: 3, migrate }));
  await shop.add('third', {}, 'pay');
  expect(await shop.keys({ status: 'active' })).toBe('second');
});

test('a list by a region of a parallel machine is outdated only if an unindexed finished entity could match it', async () => {
  const region = {
    initial: 'busy',
    states: { busy: { on: { end: 'ended' } }, ended: { type: 'final' } },
  } as const;
  const machine = createMachine({
    context: { customer: 'ann' },
    type: 'parallel',
    states: { left: region, right: region },
  });
  const shop = await IndexedOrders.start(kindWith([], { machine }));
  await shop.add('old', {}, 'end');
  await shop.deploy(kindWith(['customer'], { machine }));
  await shop.add('new', {});
  const listed = (path: string) =>
    shop.keys({ in: path, where: { customer: 'ann' } }).catch(({ reason }) => reason);
  expect(await listed('left.busy')).toBe('new');
  expect([await listed('left'), await listed('left.ended')]).toEqual(['outdated', 'outdated']);
});

test('an entity in a state named "forgotten" is not mistaken for a deleted one', async () => {
  const machine = createMachine({ initial: 'forgotten', states: { forgotten: {} } });
  const shop = await IndexedOrders.start(kindWith([], { machine }));
  for (const key of ['gone', 'kept']) await shop.add(key, {});
  await shop.sim.settle(shop.orders().forget('gone'));
  expect([await shop.keys({ status: 'active' }), await shop.keys({})]).toEqual(['kept', 'kept']);
});
