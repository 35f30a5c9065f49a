import { expect, test } from 'vitest';
import { forceDictionaryMode, isNumbered } from '../../src/codec/numbered-keys.ts';
import { Reader } from '../../src/codec/reader.ts';

test.each([
  ['1023', true],
  ['10', true],
  ['9', false],
  ['', false],
  ['id', false],
  ['$set', false],
])(
  '`isNumbered` says whether the key %j could make V8 allocate a large array for an object: %s',
  (key, expected) => {
    expect(isNumbered(key)).toBe(expected);
  },
);

test('`forceDictionaryMode` leaves no extra key in an object, and keeps its key order', () => {
  const record: Record<string, unknown> = { b: 1, a: 2 };
  forceDictionaryMode(record);
  expect(record).toEqual({ b: 1, a: 2 });
  Object.assign(record, { 4294967294: 'x', 1023: 'y', c: 3 });
  expect(Object.entries(record)).toEqual([
    ['1023', 'y'],
    ['4294967294', 'x'],
    ['b', 1],
    ['a', 2],
    ['c', 3],
  ]);
});

test('a message of objects with large numeric keys does not take excessive memory', () => {
  // [{"1023": 0}, ...]
  const entry = Buffer.from('81a43130323300', 'hex');
  const count = 21_000;
  const message = Buffer.concat([
    Buffer.from([0xdc, count >> 8, count & 0xff]),
    ...Array.from({ length: count }, () => entry),
  ]);
  const reader = new Reader(null, () => 0);
  const before = process.memoryUsage().heapUsed;
  reader.begin(message);
  const list = reader.value();
  // With V8's array-backed elements, these objects would take 270 MB.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(60e6);
  expect(Array.isArray(list) && list[20_999]).toEqual({ 1023: 0 });
});
