/** Records in pieces. */
import { expect, test } from 'vitest';
import { Reader } from '../../src/codec/reader.ts';
import type { Bytes } from '../../src/ports.ts';

const hex = (text: string) => new Uint8Array(Buffer.from(text, 'hex'));

function valueIn(bytes: Bytes, reader = new Reader(null, () => 0)): unknown {
  reader.begin(bytes);
  return reader.value();
}

test('a record decodes correctly when it is split at any two positions, even into empty chunks', () => {
  const bytes = hex('9481a161d1fffecb3ff8000000000000c4020102d40000');
  for (let first = 0; first <= bytes.length; first += 1) {
    for (let second = first; second <= bytes.length; second += 1) {
      const pieces = [bytes.slice(0, first), bytes.slice(first, second), bytes.slice(second)];
      expect(valueIn(pieces)).toEqual([{ a: -2 }, 1.5, Uint8Array.of(1, 2), undefined]);
    }
  }
});

test.each([
  ['a Buffer', Buffer.alloc(2, 7)],
  ['a part of its memory', hex('070707').subarray(1)],
])('a decoded byte string is a copy, also if its input chunk is %s', (_, piece) => {
  const value = valueIn([hex('c402'), piece]);
  piece.fill(0);
  expect(value).toStrictEqual(Uint8Array.of(7, 7));
});

test('a truncated record is not completed with leftover chunks of the previous record', () => {
  const reader = new Reader(null, () => 0);
  valueIn([hex('01'), hex('0707')], reader);
  expect(() => valueIn(hex('c402'), reader)).toThrow(
    'a declared length exceeds the remaining bytes',
  );
});
