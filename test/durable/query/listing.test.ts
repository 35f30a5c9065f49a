import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createMachine, fromTransition } from 'xstate';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { IndexedOrders, kindWith } from './indexed-orders.ts';

const kind = kindWith(['customer', 'seats']);

async function filled(): Promise<IndexedOrders> {
  const shop = await IndexedOrders.start(kind, null);
  await shop.add('a', { customer: 'ann', seats: 1 });
  await shop.add('b', { customer: 'bob', seats: 2 }, 'remind');
  await shop.add('c', { customer: 'ann', seats: 2 }, 'pay');
  await shop.add('d', { customer: 'ann', seats: '2' }, 'pay', 'ship');
  await shop.add('e', { customer: 'bob', seats: true }, 'pay', 'close');
  await shop.add('f', {}, 'break');
  await shop.sim.advance(5_000);
  return shop;
}

function spyOnWrites() {
  const spy = vi.spyOn(MemoryTables.prototype, 'write');
  onTestFinished(() => spy.mockRestore());
  return spy;
}

test('lists filter by state, field and status, also from a node that only asks', {
  tags: 'slow',
}, async () => {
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

test("a list item has the entity's state, key and revision, and the error if it has halted", async () => {
  const shop = await filled();
  const [b, , , , f] = await shop.sim.settle(shop.orders('n2').list({ after: 'a' }));
  expect(b).toEqual({
    key: 'b',
    status: 'active',
    value: { open: 'reminded' },
    context: { customer: 'bob', seats: 2 },
    since: expect.any(Date),
    revision: 2,
  });
  expect(f).toMatchObject({ key: 'f', value: 'breaking', halted: expect.stringContaining('JSON') });
});

test('`olderThanMs` measures the time in the current state, not the time since the last write', async () => {
  const shop = await IndexedOrders.start(kind);
  await shop.add('a', {});
  await shop.add('b', {});
  await shop.sim.advance(60_000);
  await shop.ask('a', { type: 'set', values: { seats: 3 } });
  await shop.ask('b', { type: 'remind' });
  expect(await shop.keys({ olderThanMs: 59_000 })).toBe('a');
  expect(await shop.keys({ olderThanMs: 0 })).toBe('a b');
  expect(await shop.keys({ olderThanMs: 1e300 })).toBe('');
});

test('a list right after an answer has the new state and the new values', {
  tags: 'slow',
}, async () => {
  const shop = await IndexedOrders.start(kind, kind, null);
  for (const key of 'abcdef') {
    await shop.add(key, { customer: 'ann' });
    expect(await shop.keys({ in: 'open', where: { customer: 'ann' } }, 'n3')).toBe(key);
    await shop.ask(key, { type: 'set', values: { customer: key } });
    expect(await shop.keys({ where: { customer: 'ann' } }, 'n2')).toBe('');
    expect(await shop.keys({ where: { customer: key } }, 'n2')).toBe(key);
  }
});

test('a list wakes no entity', async () => {
  const shop = await IndexedOrders.start(kind);
  await shop.add('a', { customer: 'ann' });
  await shop.sim.advance(5_000);
  const writes = spyOnWrites();
  const { machine } = kind;
  const restores = vi.spyOn(machine, 'restoreSnapshot');
  onTestFinished(() => restores.mockRestore());
  expect(await shop.keys({ in: 'open', where: { customer: 'ann' } })).toBe('a');
  expect([writes.mock.calls.length, restores.mock.calls.length]).toEqual([0, 0]);
  await shop.ask('a', { type: 'pay' });
  expect([writes.mock.calls.length, restores.mock.calls.length]).toEqual([1, 1]);
});

test('a forgotten entity is removed, with its index values', async () => {
  const shop = await filled();
  const writes = spyOnWrites();
  await shop.sim.settle(shop.orders().forget('a'));
  expect(writes.mock.calls).toMatchObject([
    [{ index: { added: [], removed: [{ value: '"ann"' }, { value: '1' }] } }],
  ]);
  expect(await shop.keys({})).toBe('b c d e f');
  await shop.add('a', { customer: 'bob' });
  expect(await shop.keys({ where: { customer: 'ann' } })).toBe('c d');
});

test('a write contains only the index values that have changed, and none for a kind without an index', async () => {
  const shop = await IndexedOrders.start(kind);
  await shop.add('a', { customer: 'ann', seats: 1 });
  const writes = spyOnWrites();
  await shop.ask('a', { type: 'remind' });
  await shop.ask('a', { type: 'set', values: { seats: 2 } });
  const [from, to] = ['1', '2'].map((value) => [{ field: 'seats', value }]);
  const parts = () => writes.mock.calls.flat().map((each) => Reflect.get(each, 'index'));
  expect(parts()).toEqual([undefined, { removed: from, added: to }]);
  await shop.deploy(kindWith([]));
  writes.mockClear();
  await shop.add('b', { customer: 'ann' }, 'pay');
  expect(parts()).toEqual([undefined, undefined]);
  expect(writes.mock.calls).toMatchObject([[{ notesShape: true }], [{ notesShape: false }]]);
});

test('an index function that fails is reported once, and only its value is missing', {
  tags: 'slow',
}, async () => {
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
  test('follow each other by key, and have 100 items by default', { tags: 'slow' }, async () => {
    const shop = await IndexedOrders.start(kind);
    const keys = Array.from({ length: 130 }, (_, at) => `${1_000 + at}`);
    await shop.sim.settle(Promise.all(keys.map((key) => shop.orders().create(key, {}))));
    const first = await shop.sim.settle(shop.orders().list());
    const second = await shop.sim.settle(shop.orders().list({ after: first.at(-1)?.key }));
    expect([first.length, [...first, ...second].map(({ key }) => key)]).toEqual([100, keys]);
  });

  test('are complete when they need several messages', { tags: 'slow' }, async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abcdefg') await shop.add(key, { text: 'x'.repeat(200_000) });
    const page = await shop.sim.settle(shop.orders('n2').list({ limit: 6 }));
    expect(page.map(({ key }) => key).join('')).toBe('abcdef');
  });

  test('are complete when a migration makes small records large', { tags: 'slow' }, async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abcde') await shop.add(key, {});
    const context = () => ({ text: 'x'.repeat(300_000) });
    await shop.deploy(kindWith([], { version: 2, migrate: { 1: { context } } }));
    expect(await shop.keys({}, 'n2')).toBe('a b c d e');
  });

  test('fail with the key of an entity that is too large for any message', {
    tags: 'slow',
  }, async () => {
    const shop = await IndexedOrders.start(kind, null);
    for (const key of 'abc') await shop.add(key, { one: 'x'.repeat(600_000) });
    await shop.ask('b', { type: 'set', values: { two: 'y'.repeat(600_000) } });
    expect(await shop.outcome(shop.orders('n2').list())).toMatchObject({
      reason: 'too_large',
      cause: { message: expect.stringContaining('The entity "b" does not fit into a message') },
    });
    expect(await shop.sim.settle(shop.orders('n2').list({ after: 'b' }))).toHaveLength(1);
  });

  test('omit entities that have changed since the search, and are refilled', async () => {
    const shop = await IndexedOrders.start(kind);
    for (const key of 'abc') await shop.add(key, {});
    await shop.ask('a', { type: 'pay' });
    const keys = ['a', 'b'].map((key) => ({ key, bytes: 1 }));
    // The first search has run before `a` was paid.
    const find = vi.spyOn(MemorySession.prototype, 'find');
    onTestFinished(() => find.mockRestore());
    find.mockResolvedValueOnce({ keys, totals: [], reached: null });
    const page = await shop.sim.settle(shop.orders().list({ in: 'open', limit: 2 }));
    expect(page.map(({ key }) => key)).toEqual(['b', 'c']);
  });
});

test('a list by state works even if the state value is too long for its column', {
  tags: 'slow',
}, async () => {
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

test('logic without states can have an index of its whole value, but cannot be filtered with `in`', async () => {
  const machine = fromTransition((n: number) => n + 1, 0);
  const index = { n: ({ context }: { context: unknown }) => context };
  const shop = await IndexedOrders.start(kindWith([], { machine, index }));
  await shop.add('a', {}, 'add');
  await shop.add('b', {}, 'add', 'add');
  expect(await shop.keys({ where: { n: 2 }, status: 'active' })).toBe('b');
  expect(await shop.outcome(shop.orders().list({ in: 'active' }))).toMatchObject({
    reason: 'the kind "orders" has no state, so none is called "active"',
  });
});

test('a bad query is refused at once, with the reason', async () => {
  const shop = await IndexedOrders.start(kind, null);
  const cases: readonly (readonly [unknown, string])[] = [
    [{ in: 'opem' }, 'unknown state "opem"; did you mean "open"?'],
    [{ in: ['open', 'reminded'] }, 'unknown state "reminded"'],
    [{ in: { open: 'fresh' } }, 'in must be a state'],
    [{ in: [undefined] }, 'in must be a state'],
    [{ where: { custmer: 'ann' } }, 'unknown index "custmer"; did you mean "customer"?'],
    [{ where: { constructor: 'ann' } }, 'unknown index "constructor"'],
    [{ where: { customer: undefined } }, '"customer" in where is undefined'],
    [{ where: { customer: ['ann'] } }, 'which is not a string'],
    [{ where: { customer: 'x'.repeat(513) } }, 'the limit is 512'],
    [{ where: new Map([['customer', 'ann']]) }, 'where must be a plain object'],
    [{ where: null }, 'where must be a plain object'],
    [{ status: 'unreadable' }, 'status must be'],
    [{ olderThanMs: -1 }, 'olderThanMs must be'],
    [{ olderThanMs: '5' }, 'olderThanMs must be'],
    [{ limit: 0 }, 'limit must be a whole number from 1 to 1000'],
    [{ limit: 1_001 }, 'limit must be'],
    [{ limit: 1.5 }, 'limit must be'],
    [{ after: 7 }, '`after` must be a string'],
    [{ orderBy: 'since' }, 'unknown option "orderBy"'],
    ['open', 'the filter must be a plain object'],
  ];
  const began = shop.sim.clock.now();
  for (const [query, text] of cases) {
    expect(await shop.outcome(Reflect.apply(shop.orders('n2').list, null, [query]))).toMatchObject({
      code: 'INVALID_ENTITY_OPTION',
      message: expect.stringContaining(text),
    });
  }
  const counted = Reflect.apply(shop.orders('n2').count, null, [{ limit: 5 }]);
  expect(await shop.outcome(counted)).toMatchObject({ code: 'INVALID_ENTITY_OPTION' });
  expect(shop.sim.clock.now() - began).toBeLessThan(500);
});

test.each<[string, object]>([
  ['a value in place of a function', { customer: 'ann' }],
  ['a name with a comma', { 'a,b': Number }],
  ['a list', [Number]],
  ['17 functions', Object.fromEntries([...'abcdefghijklmnopq'].map((name) => [name, () => 1]))],
])('an index with %s is refused', (_, index) => {
  expect(() => Reflect.apply(kindWith, null, [[], { index }])).toThrow(
    'index must be an object with at most 16 functions',
  );
});
