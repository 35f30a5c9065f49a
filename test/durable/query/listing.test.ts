import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { fromTransition } from 'xstate';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { IndexedOrders, kindWith } from './indexed-orders.ts';
import { filled, kind } from './listing.fixtures.ts';

function spyOnWrites() {
  const spy = vi.spyOn(MemoryTables.prototype, 'write');
  onTestFinished(() => spy.mockRestore());
  return spy;
}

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

describe('the pages of a list', () => {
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
