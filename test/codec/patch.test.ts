import { expect, test } from 'vitest';
import { patched, patchOf } from '../../src/codec/patch.ts';

test.each([
  ['a growing string', 'Hel', 'Hello', 'lo'],
  ['half a surrogate pair', 'a\ud83d', 'a😀', '\ude00'],
  ['another string', 'Hello', 'Help', ['Help']],
  ['a counter before a string', { n: 1, text: 'a' }, { n: 2, text: 'ab' }, { n: [2], text: 'b' }],
  ['two growing items', ['a', 'same', 'x'], ['ab', 'same', 'xy'], { 0: 'b', 2: 'y' }],
  ['an appended item', [{ id: 1 }], [{ id: 1 }, 'new'], { 1: ['new'] }],
  ['an appended undefined', [1], [1, undefined], { 1: [undefined] }],
  ['a removed item', [1, 2], [1], [[1]]],
  ['reordered fields', { a: 1, b: 2 }, { b: 2, a: 1 }, [{ b: 2, a: 1 }]],
  ['an array in place of an object', { 0: 'a' }, ['ab'], [['ab']]],
  ['a date', { at: new Date(1) }, { at: new Date(2) }, { at: [new Date(2)] }],
  ['a field named as a method', {}, { toString: 'a' }, { toString: ['a'] }],
])(
  'the patch for %s has the expected form, and applying it gives the new value without mutating the old',
  (_, before, after, patch) => {
    const copy = structuredClone(before);
    expect(patchOf(before, after)).toEqual(patch);
    expect(patched(before, patch)).toEqual(after);
    expect(JSON.stringify(patched(before, patch))).toBe(JSON.stringify(after));
    expect(before).toEqual(copy);
  },
);

test('equal values have no patch', () => {
  expect(patchOf({ a: [Number.NaN, 'b'] }, { a: [Number.NaN, 'b'] })).toBeUndefined();
});

test('applying a patch treats `__proto__` as an ordinary field, and does not change the prototype', () => {
  const [before, after] = ['a', 'ab'].map((text) => JSON.parse(`{"__proto__":{"text":"${text}"}}`));
  const result = patched(before, JSON.parse(JSON.stringify(patchOf(before, after))));
  expect(JSON.stringify(result)).toBe('{"__proto__":{"text":"ab"}}');
  expect(Object.getPrototypeOf(result)).toBe(Object.prototype);
});
