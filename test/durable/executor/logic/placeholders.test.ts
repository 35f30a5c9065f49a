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

test('placeholders are replaced in arrays, sets, and the keys and values of maps', () => {
  expect(withIds([child, new Set([child]), new Map([[child, [child]]])])).toEqual([
    'child',
    new Set(['child']),
    new Map([['child', ['child']]]),
  ]);
});

test('an unchanged object is shared with the stored value, and a set or map is not', () => {
  const stored = { same: { list: [1] }, set: new Set([1]), map: new Map([[1, 2]]) };
  const restored = withIds(stored);
  expect(restored.same).toBe(stored.same);
  expect(restored.set).not.toBe(stored.set);
  expect(restored.map).not.toBe(stored.map);
});

test('an object without a prototype is searched, and gains none', () => {
  const restored = withIds(Object.assign(Object.create(null), { child }));
  expect([restored.child, restored.constructor]).toEqual(['child', undefined]);
});

test('no depth or size leaves a placeholder', () => {
  expect(withIds(nested(200, child))).toEqual(nested(200, 'child'));
  expect(withIds([...Array(70_000).fill(0), [child]]).at(-1)).toEqual(['child']);
});

test('a cycle throws', () => {
  const cycle = new Set<unknown>([child]);
  cycle.add({ cycle });
  expect(() => withIds(cycle)).toThrow(RangeError);
});
