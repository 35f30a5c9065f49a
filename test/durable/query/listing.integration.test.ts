import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { IndexedOrders, kindWith } from './indexed-orders.ts';
import { filled, kind } from './listing.fixtures.ts';

test('lists filter by state, field and status, also from a node that only asks', async () => {
  const shop = await filled();
  const cases: readonly (readonly [object, string])[] = [
    [{}, 'a b c d e f'],
    [{ in: 'open' }, 'a b'],
    [{ in: 'open.reminded' }, 'b'],
    [{ in: 'paid.invoice' }, 'c d'],
    [{ in: ['paid.parcel.sent', 'closed', 'open.fresh'] }, 'a d e'],
    [{ in: [] }, ''],
    [{ where: { customer: 'ann' } }, 'a c d'],
    [{ where: { customer: 'Ann' } }, ''],
    [{ where: { customer: null } }, 'f'],
    [{ where: { seats: 2 } }, 'b c'],
    [{ where: { seats: '2' } }, 'd'],
    [{ where: { seats: true } }, 'e'],
    [{ where: { customer: 'ann', seats: 2 } }, 'c'],
    [{ where: { customer: 'ann' }, in: 'paid', status: 'active' }, 'c d'],
    [{ status: 'active' }, 'a b c d'],
    [{ status: 'done' }, 'e'],
    [{ status: 'halted' }, 'f'],
  ];
  for (const node of ['n1', 'n2']) {
    for (const [filter, keys] of cases) {
      expect([filter, await shop.keys(filter, node)]).toEqual([filter, keys]);
    }
  }
});

test('a list right after an answer has the new state and the new values', async () => {
  const shop = await IndexedOrders.start(kind, kind, null);
  for (const key of 'abcdef') {
    await shop.add(key, { customer: 'ann' });
    expect(await shop.keys({ in: 'open', where: { customer: 'ann' } }, 'n3')).toBe(key);
    await shop.ask(key, { type: 'set', values: { customer: key } });
    expect(await shop.keys({ where: { customer: 'ann' } }, 'n2')).toBe('');
    expect(await shop.keys({ where: { customer: key } }, 'n2')).toBe(key);
  }
});

test('an index function that fails is reported once, and only its value is missing', async () => {
  const mail = (value: unknown) => {
    if (value === 'throw') throw new Error('a bug');
    return value === 'async' ? Promise.reject(new Error('a bug')) : value;
  };
  const index = { mail: ({ context }: { context: object }) => mail(Reflect.get(context, 'mail')) };
  const failing = kindWith([], { index: { ...index, all: () => true } });
  const shop = await IndexedOrders.start(failing);
  const mails = ['throw', 'async', undefined, Number.NaN, 'é'.repeat(257), 'é'.repeat(256)];
  await shop.sim.settle(
    Promise.all(mails.map((each, at) => shop.orders().create(`${at}`, { mail: each }))),
  );
  await shop.ask('0', { type: 'pay' });
  expect(shop.told.sort()).toEqual([
    expect.stringMatching(/^entity.troubled orders\/0: The index "mail" has thrown/),
    expect.stringMatching(/orders\/1: .* which is not a string/),
    expect.stringMatching(/orders\/2: .* gives undefined/),
    expect.stringMatching(/orders\/3: .* gives NaN/),
    expect.stringMatching(/orders\/4: .* a string of 514 bytes, and the limit is 512/),
  ]);
  expect(await shop.keys({ where: { all: true } })).toBe('0 1 2 3 4 5');
  expect(await shop.keys({ where: { mail: mails[5] } })).toBe('5');
  expect(await shop.keys({ where: { mail: null } })).toBe('');
  expect(await shop.check(failing)).toMatchObject({
    ok: true,
    outdated: 0,
    warnings: [{ reason: 'no_index_value', name: 'mail', count: 5 }],
  });

  const mended = kindWith([], { index: { mail: () => 'none', all: () => true } });
  await shop.deploy(mended);
  expect(await shop.migrate(mended)).toMatchObject({ outdated: 6, migrated: 6, warnings: [] });
  expect(await shop.keys({ where: { mail: 'none' } })).toBe('0 1 2 3 4 5');
});

describe('the pages of a list', () => {
  test('follow each other by key, and have 100 items by default', async () => {
    const shop = await IndexedOrders.start(kind);
    const keys = Array.from({ length: 130 }, (_, at) => `${1_000 + at}`);
    await shop.sim.settle(Promise.all(keys.map((key) => shop.orders().create(key, {}))));
    const first = await shop.sim.settle(shop.orders().list());
    const second = await shop.sim.settle(shop.orders().list({ after: first.at(-1)?.key }));
    expect([first.length, [...first, ...second].map(({ key }) => key)]).toEqual([100, keys]);
  });

  test('are complete when they need several messages', async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abcdefg') await shop.add(key, { text: 'x'.repeat(200_000) });
    const page = await shop.sim.settle(shop.orders('n2').list({ limit: 6 }));
    expect(page.map(({ key }) => key).join('')).toBe('abcdef');
  });

  test('are complete when a migration makes small records large', async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abcde') await shop.add(key, {});
    const context = () => ({ text: 'x'.repeat(300_000) });
    await shop.deploy(kindWith([], { version: 2, migrate: { 1: { context } } }));
    expect(await shop.keys({}, 'n2')).toBe('a b c d e');
  });

  test('include an entity that is too large for any message', async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abc') await shop.add(key, { one: 'x'.repeat(600_000) });
    await shop.ask('b', { type: 'set', values: { two: 'y'.repeat(600_000) } });
    const items = await shop.sim.settle(shop.orders('n2').list());
    expect(items.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
    expect(items[1]).toHaveProperty('context.two.length', 600_000);
  });
});

test('a list by state works even if the state value is too long for its column', async () => {
  const region = (at: number): object => ({
    initial: 'off',
    states: { off: { on: { [`on${at}`]: 'on' } }, on: {} },
  });
  const regions = Array.from({ length: 200 }, (_, at) => [`region${at}`, region(at)]);
  const machine = createMachine({ type: 'parallel', states: Object.fromEntries(regions) });
  const shop = await IndexedOrders.start(kindWith([], { machine }));
  await shop.add('a', {});
  await shop.add('b', {}, 'on199');
  expect(await shop.keys({ in: 'region199.on' })).toBe('b');
  expect(await shop.keys({ in: 'region0.off' })).toBe('a b');
});
