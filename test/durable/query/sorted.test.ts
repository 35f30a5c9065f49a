/** Sorted and descending lists on simulated nodes. */
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { sortable } from '../../../src/durable/entity/kind/sorted-fields.ts';
import { defineKind, type EntitiesOf } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { type IndexedOrders, kindWith } from './indexed-orders.ts';
import { by, filled, keys, page } from './sorted.fixtures.ts';

const set = (shop: IndexedOrders, key: string, values: object) =>
  shop.ask(key, { type: 'set', values });

test('the stored strings of sort values sort in the same order as their numbers', () => {
  const numbers = [-Infinity, -1e300, -10, -9, -5e-324, 0, 5e-324, 0.5, 9, 10, 2 ** 53, Infinity];
  expect(numbers.map(sortable)).toEqual([...new Set(numbers.map(sortable))].sort());
  expect([-1, -0, 1].map(sortable)).toEqual([
    '400fffffffffffff',
    '8000000000000000',
    'bff0000000000000',
  ]);
});

test('a sort orders by number and then by key, within a range and other conditions', async () => {
  const shop = await filled();
  expect(await keys(shop)).toBe('c b d a');
  expect(await keys(shop, { descending: true })).toBe('a d b c');
  expect(await keys(shop, { from: 9, below: 10 })).toBe('b d');
  expect(await keys(shop, { from: 9, below: 10, descending: true })).toBe('d b');
  expect(await keys(shop, { from: 10, below: 9 })).toBe('');
  expect(await keys(shop, { in: 'open', limit: 2 })).toBe('d a');
  expect(await keys(shop, { where: { customer: 12 } })).toBe('b');
  expect(await keys(shop, { sort: 'own', where: { customer: 1 } })).toBe('c d a');
  expect(shop.told).toEqual([]);
});

test('a cursor continues among equal sort values, works after its entity is deleted, and respects `from` and `below`', async () => {
  const shop = await filled();
  const [c, b, d, a] = (await page(shop, {})).map(({ cursor }) => cursor);
  await shop.sim.settle(shop.orders().forget('b'));
  expect(await keys(shop, { after: b })).toBe('d a');
  expect(await keys(shop, { after: d, descending: true })).toBe('c');
  expect(await keys(shop, { after: c, from: 10 })).toBe('a');
  expect(await keys(shop, { after: a, below: 9, descending: true })).toBe('c');
});

test('a cursor of another sort is refused, and one of release 0.3.0 is accepted', async () => {
  const shop = await filled();
  await shop.add('x~y', { customer: 1, total: -5 });
  const [first] = await page(shop, {});
  expect(first?.matches('open')).toBe(true);
  await expect(
    page(shop, { sort: 'own', where: { customer: 1 }, after: first?.cursor }),
  ).rejects.toThrow('`after` is a cursor of the sort "total", not of "own"');
  expect(await keys(shop, { after: first?.cursor })).toBe('c b d a');
  expect(await keys(shop, { after: '3febffffffffffff:x~y' })).toBe('c b d a');
});

test('a sorted list reflects every event that has been answered', async () => {
  const shop = await filled();
  await set(shop, 'e', { total: 0 });
  await set(shop, 'a', { total: null });
  await set(shop, 'c', { total: 99, customer: 12 });
  expect(await keys(shop)).toBe('e b d c');
  expect(await keys(shop, { sort: 'own', where: { customer: 12 } })).toBe('b c');
  expect(await keys(shop, { sort: 'own', where: { customer: 1 } })).toBe('e d');
});

test.each([
  ['to the front', -7, 'd c b'],
  ['beyond the page', 50, 'c b a'],
  ['out of the order', null, 'c b a'],
])('an entity that moves %s during a list leaves a full page in order', async (_, total, all) => {
  const shop = await filled();
  const { find } = MemorySession.prototype;
  const spy = vi.spyOn(MemorySession.prototype, 'find');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: MemorySession, search) {
    const found = await find.call(this, search);
    await shop.orders().get('d').ask({ type: 'set', values: { total } });
    return found;
  });
  expect(await keys(shop, { limit: 3 })).toBe(all);
});

test('keys can be listed in descending order', async () => {
  const shop = await filled();
  const descending = (query: object) => keys(shop, { sort: undefined, descending: true, ...query });
  expect(await descending({})).toBe('e d c b a');
  expect(await descending({ after: 'd', limit: 2 })).toBe('c b');
  expect(await descending({ in: 'open', where: { customer: 1 } })).toBe('e d a');
});

test('a non-numeric value is reported once, and only drops its entity from the sorted list', async () => {
  const kind = kindWith([], { sort: { total: { by } } });
  const shop = await filled(kind);
  await set(shop, 'e', { total: '7' });
  await set(shop, 'e', { note: 'again' });
  expect(await keys(shop)).toBe('c b d a');
  expect(shop.told).toEqual([
    expect.stringContaining('orders/e: The sort "total" gives "7", which is not a finite number'),
  ]);
  expect((await shop.check(kind)).warnings).toMatchObject([
    { reason: 'no_index_value', name: 'total', keys: ['e'] },
  ]);
});

test('a wrong query is refused with its cause', async () => {
  const shop = await filled();
  for (const [query, cause] of [
    [{ sort: 'totl' }, 'totl'],
    [{ sort: 'own' }, '`where` must have a value for "customer"'],
    [{ sort: 'total', after: 'a' }, 'after must be the cursor of an item'],
    [{ sort: 'total', from: new Date(0) }, 'from must be a number'],
    [{ sort: 'total', below: Number.NaN }, 'below must be a number'],
    [{ from: 1 }, 'it needs the option sort'],
    [{ descending: 'yes' }, 'descending must be true or false'],
  ] as const) {
    expect(await shop.outcome(Reflect.apply(shop.orders('n2').list, null, [query]))).toMatchObject({
      name: 'InvalidEntityOptionError',
      message: expect.stringContaining(cause),
    });
  }
});

test('a wrong sort is refused when the kind is defined', () => {
  const define = (sort: object) => () => kindWith(['customer'], { sort });
  expect(define({ total: by })).toThrow('sort must be an object with at most 8 entries');
  expect(define({ 'a,b': { by } })).toThrow('sort must be');
  expect(define({ total: { by, descending: true } })).toThrow('sort must be');
  expect(define({ total: { by, within: 'shop' } })).toThrow('within "shop", which is not in');
});

test('the names of sorts and of their indexes are type-checked', () => {
  const machine = createMachine({ context: { customer: 'ann', total: 1 } });
  const kind = defineKind({
    name: 'orders',
    machine,
    index: { customer: ({ context }) => context.customer },
    sort: { total: { by: ({ context }) => context.total, within: 'customer' } },
  });
  const uses = async (orders: EntitiesOf<typeof kind>) => {
    // @ts-expect-error no such sort
    await orders.list({ sort: 'placed' });
    // @ts-expect-error a range needs a sort
    await orders.list({ from: 1 });
    // @ts-expect-error a string does not sort
    defineKind({ name: 'a', machine, sort: { a: { by: ({ context }) => context.customer } } });
    const [first] = await orders.list({ sort: 'total', where: { customer: 'ann' } });
    return first?.cursor;
  };
  expectTypeOf(uses).returns.resolves.toEqualTypeOf<string | undefined>();
  expect(() =>
    // @ts-expect-error no such index
    defineKind({ name: 'a', machine, sort: { a: { by: () => 1, within: 'customer' } } }),
  ).toThrow('within "customer", which is not in');
});
