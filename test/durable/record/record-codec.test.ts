import { expect, test } from 'vitest';
import { Reader } from '../../../src/codec/reader.ts';
import { eventHash } from '../../../src/durable/record/event-hash.ts';
import { RecordCodec } from '../../../src/durable/record/record-codec.ts';

const NO_REFERENCES = { toParts: () => null, fromParts: () => undefined };
const codec = new RecordCodec(NO_REFERENCES);
const LIMITS = { maxValues: 1_000, maxBytes: 10_000 };

const numbers = (length: number) => Array.from({ length }, (_, n) => n);

test('a stored value of any size is decoded, while a message keeps its limit', () => {
  const bytes = codec.write({ ids: new Set(numbers(100_000)) });
  expect(codec.read(bytes)).toHaveProperty('ids.size', 100_000);
  const reader = new Reader(NO_REFERENCES, () => 0);
  reader.begin(bytes);
  expect(() => reader.value()).toThrow('too many values');
  expect(() => codec.writeAsMessage(numbers(100_000))).toThrow('more than 65000 values');
});

test('a value that exactly reaches the limit on values or bytes is stored, and a larger one is refused', () => {
  expect(() => codec.write(numbers(1_000), LIMITS)).not.toThrow();
  expect(() => codec.write(numbers(1_001), LIMITS)).toThrow('values, and the limit is 1,000');
  expect(codec.write('x'.repeat(9_997), LIMITS)).toHaveLength(10_000);
  expect(() => codec.write('x'.repeat(9_998), LIMITS)).toThrow('bytes, and the limit is 10,000');
});

test('the error names the path of the largest value for the exceeded limit', () => {
  const root = (lines: number, chars: number) => ({
    root: { context: { lines: numbers(lines), note: 'x'.repeat(chars) } },
  });
  expect(() => codec.write(root(2_000, 9), LIMITS)).toThrow(
    'root.context.lines is too large: it holds about 2,001 of 2,009 values, and the limit is 1,000',
  );
  expect(() => codec.write(root(900, 50_000), LIMITS)).toThrow(
    /root\.context\.note is too large: it holds about 50,001 of 52,\d+ bytes/,
  );
});

test('a tree of shared arrays that would expand to 2 ** 50 values is refused', () => {
  let tree: unknown = 1;
  for (let depth = 0; depth < 50; depth += 1) tree = [tree, tree];
  expect(() => codec.write({ tree }, LIMITS)).toThrow(/tree\[0\].* is too large/);
  const error = Object.assign(new Error('x'), { tree });
  expect(codec.faultOf({ error }, LIMITS)).toBeNull();
});

test('the error names an unstorable value even if it comes after 70,000 other values', () => {
  expect(() => codec.write({ list: numbers(70_000), last: () => {} })).toThrow(
    'last is a function',
  );
});

test("`writeParts` computes its parts in order, applies each part's own limits, and lets a part call the codec", () => {
  const written: string[] = [];
  const noting = new RecordCodec({
    toParts: () => (written.push('reference') > 0 ? [] : null),
    fromParts: () => 'reference',
  });
  const bytes = noting.writeParts([
    { value: () => 'x'.repeat(20_000) },
    { value: () => [new URL('x:y'), 'y'.repeat(9_000)], limits: LIMITS },
    { value: () => [written, noting.faultOf(() => {}) !== null] },
  ]);
  expect(noting.readParts(bytes)).toEqual([
    'x'.repeat(20_000),
    ['reference', 'y'.repeat(9_000)],
    [['reference'], true],
  ]);
});

test('the hash of an event leaves out the fields of its errors, as a message does', () => {
  const print = (error: Error) => eventHash({ type: 'failed', error }, codec);
  const sent = Object.assign(new Error('bad'), { name: 'TypeError' });
  expect(print(Object.assign(new TypeError('bad'), { status: 503 }))).toBe(print(sent));
});
