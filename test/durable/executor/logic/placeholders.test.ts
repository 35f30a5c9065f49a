import { expect, test } from 'vitest';
import {
  ActorPlaceholder,
  withActors,
} from '../../../../src/durable/executor/logic/placeholders.ts';

const child = new ActorPlaceholder(['child'], 'child');
const withIds = (value: unknown) => Object(withActors(value, ({ id }) => id));

function nested(levels: number, leaf: unknown): unknown {
  return levels === 0 ? leaf : { next: nested(levels - 1, leaf) };
}

test('`withActors` replaces placeholders in arrays, sets, and the keys and values of maps', () => {
  expect(withIds([child, new Set([child]), new Map([[child, [child]]])])).toEqual([
    'child',
    new Set(['child']),
    new Map([['child', ['child']]]),
  ]);
});

test('`withActors` reuses an object that has no placeholders, but always copies a set or a map', () => {
  const stored = { same: { list: [1] }, set: new Set([1]), map: new Map([[1, 2]]) };
  const restored = withIds(stored);
  expect(restored.same).toBe(stored.same);
  expect(restored.set).not.toBe(stored.set);
  expect(restored.map).not.toBe(stored.map);
});

test('`withActors` replaces placeholders in an object without a prototype, and does not give it one', () => {
  const restored = withIds(Object.assign(Object.create(null), { child }));
  expect([restored.child, restored.constructor]).toEqual(['child', undefined]);
});

test('`withActors` replaces placeholders at any depth and in very long arrays', () => {
  expect(withIds(nested(200, child))).toEqual(nested(200, 'child'));
  expect(withIds([...Array(70_000).fill(0), [child]]).at(-1)).toEqual(['child']);
});

test('`withActors` throws a RangeError for a cyclic value', () => {
  const cycle = new Set<unknown>([child]);
  cycle.add({ cycle });
  expect(() => withIds(cycle)).toThrow(RangeError);
});
