import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { Walk, type WalkOptions } from '../../src/codec/walk.ts';

/** Doubles each number. A container that is not entered becomes the name of its limit. */
function doubled(value: unknown, options: Partial<WalkOptions> = {}): unknown {
  const walk = new Walk({ maxDepth: 8, maxValues: 100, cut: (_, limit) => limit, ...options });
  const visit = (part: unknown): unknown => {
    if (typeof part === 'number') return 2 * part;
    return typeof part === 'object' && part !== null ? walk.into(part, visit) : part;
  };
  return visit(value);
}

test('`Walk` copies each array, object, set and map with its type, also from another realm', () => {
  const foreign = runInNewContext('({ list: [1], set: new Set([2]), map: new Map([[3, 4]]) })');
  expect(doubled(foreign)).toEqual({ list: [2], set: new Set([4]), map: new Map([[3, 8]]) });
  expect(doubled(new Map([[3, 4]]), { visitsMapKeys: true })).toEqual(new Map([[6, 8]]));
});

test('`Walk` cuts a cycle, but copies a value that is merely referenced twice', () => {
  const shared = [1];
  const value: Record<string, unknown> = { first: shared, second: shared };
  value.self = value;
  expect(doubled(value)).toEqual({ first: [2], second: [2], self: 'cycle' });
});

test('`Walk` enters no container beyond `maxDepth` or `maxValues`', () => {
  expect(doubled([1, [2, [3]]], { maxDepth: 2 })).toEqual([2, [4, 'depth']]);
  expect(doubled([[1], [2], 3], { maxValues: 3 })).toEqual([[2], 'size', 6]);
});

test('with `keepsUnchanged`, `Walk` copies only the containers on the path to a changed value', () => {
  const same = { list: ['a'], set: new Set(['b']), map: new Map([['c', 'd']]) };
  const copy = Object(doubled({ same, changed: [1] }, { keepsUnchanged: true }));
  expect(copy.same).toBe(same);
  expect(copy.changed).toEqual([2]);
});

test('a copy by `Walk` gains no inherited fields, from a null prototype or from a `__proto__` key', () => {
  const dictionary = Object.assign(Object.create(null), { a: 1 });
  expect(Object(doubled(dictionary)).constructor).toBeUndefined();
  expect(Object(doubled(JSON.parse('{"__proto__":{"isAdmin":true}}'))).isAdmin).toBeUndefined();
});

test('`Walk` copies fields with symbol keys only if `keepsSymbolKeys` is set', () => {
  const mark = Symbol('mark');
  const value = { a: 1, [mark]: 1 };
  expect(doubled(value)).toEqual({ a: 2 });
  expect(doubled(value, { keepsSymbolKeys: true })).toEqual({ a: 2, [mark]: 1 });
  const parsed = JSON.parse('{"__proto__":{"isAdmin":true}}');
  expect(Object(doubled(parsed, { keepsSymbolKeys: true })).isAdmin).toBeUndefined();
});

test('with `followsCycles`, `Walk` unrolls a cycle until it reaches `maxDepth`', () => {
  const cycle: unknown[] = [1];
  cycle.push(cycle);
  expect(doubled(cycle, { maxDepth: 2, followsCycles: true })).toEqual([2, [2, 'depth']]);
});
