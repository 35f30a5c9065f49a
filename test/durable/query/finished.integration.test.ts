import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { aged, byFunction, OUTDATED } from './finished.fixtures.ts';
import { IndexedOrders, kindWith } from './indexed-orders.ts';

test('a list does not scan finished records again after a restart, but still notices records that a rollback has written', async () => {
  const shop = await aged(byFunction);
  await shop.keys({ in: 'open' });
  await shop.deploy(byFunction);
  const scans = vi.spyOn(MemorySession.prototype, 'scanShapes');
  onTestFinished(() => scans.mockRestore());
  expect(await shop.keys({ in: 'open' })).toBe('new');
  expect(scans).not.toHaveBeenCalled();

  await shop.deploy(kindWith([]));
  await shop.add('rolled-back', {});
  await shop.deploy(byFunction);
  expect(await shop.outcome(shop.orders().list({ in: 'open' }))).toMatchObject(OUTDATED);
});

test('a list by a new index is outdated for entities that finished in a state that is no longer final, until `migrateAll` has run', async () => {
  const machineWith = (paid: { type?: 'final' }) =>
    createMachine({
      context: { customer: 'ann' },
      initial: 'open',
      states: { open: { on: { pay: 'paid' } }, paid },
    });
  const shop = await IndexedOrders.start(kindWith([], { machine: machineWith({ type: 'final' }) }));
  await shop.add('old', {}, 'pay');
  const next = kindWith(['customer'], { machine: machineWith({}) });
  await shop.deploy(next);
  await shop.add('new', {}, 'pay');
  const where = { customer: 'ann' };
  expect(await shop.keys({ status: 'active', where })).toBe('new');
  expect(await shop.keys({ in: 'open', where })).toBe('');
  expect(await shop.outcome(shop.orders().list({ in: 'paid', where }))).toMatchObject(OUTDATED);
  await shop.migrate(next);
  expect(await shop.keys({ in: 'paid', where })).toBe('new old');
});

test('a list notices a running node that lacks the index, even if all earlier records of that node were finished', async () => {
  const shop = await IndexedOrders.start(kindWith(['customer']), kindWith([]));
  const filter = { status: 'active', where: { customer: 'ann' } } as const;
  for (const key of 'abcdef') await shop.add(key, { customer: 'ann' }, 'pay', 'close');
  expect(await shop.keys(filter)).toBe('');
  for (const key of 'ghijkl') await shop.add(key, { customer: 'ann' });
  expect(await shop.outcome(shop.orders().list(filter))).toMatchObject(OUTDATED);
});
