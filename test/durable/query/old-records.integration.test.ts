import { expect, test } from 'vitest';
import { IndexedOrders } from './indexed-orders.ts';
import { expectOutdated, filled, indexed, OF_ANN, plain } from './old-records.fixtures.ts';

test('a list by a new index fails as outdated until `migrateAll` has filled the index', async () => {
  const shop = await filled(plain);
  await shop.add('d', { customer: 'ann' }, 'break');
  await shop.sim.advance(5_000);
  const before = await shop.sim.settle(shop.orders().list());
  await shop.deploy(indexed);
  await expectOutdated(shop, OF_ANN, 'the entity "a" was written without the index "customer"');
  expect(await shop.keys({ in: 'open' })).toBe('a b');
  await shop.ask('a', { type: 'remind' });
  await expectOutdated(shop, OF_ANN, 'the entity "b"');

  expect(await shop.check(indexed)).toMatchObject({ ok: true, total: 4, outdated: 3 });
  expect(await shop.migrate(indexed)).toMatchObject({ ok: true, outdated: 3, migrated: 3 });
  expect(await shop.check(indexed)).toMatchObject({ outdated: 0 });
  expect(await shop.keys(OF_ANN)).toBe('a c d');
  const [, ...others] = await shop.sim.settle(shop.orders().list());
  expect(others).toEqual(before.slice(1).map((item) => ({ ...item, revision: item.revision + 1 })));
});

test('a list by index fails as outdated whenever a running node that lacks the index has written again', async () => {
  const shop = await IndexedOrders.start(indexed, plain);
  const keys = [...'abcdefghij'];
  expect(await shop.keys(OF_ANN)).toBe('');
  for (const key of keys) await shop.add(key, { customer: 'ann' });
  await expectOutdated(shop, OF_ANN, 'without the index "customer"');
  await shop.migrate(indexed);
  expect(await shop.keys(OF_ANN)).toBe(keys.join(' '));

  // That node cannot compute the new value, and must not leave the old one.
  for (const key of keys) await shop.ask(key, { type: 'set', values: { customer: 'bob' } });
  await expectOutdated(shop, { where: { customer: 'bob' } }, 'without the index "customer"');
  await shop.deploy(indexed, 'n2');
  await shop.migrate(indexed);
  expect(await shop.keys(OF_ANN)).toBe('');
  expect(await shop.keys({ where: { customer: 'bob' } })).toBe(keys.join(' '));
});
