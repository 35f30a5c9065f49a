import { describe, expect, test } from 'vitest';
import { carried, faultOf, keyed, reader, values, written } from './payload.fixtures.ts';

describe('the message codec round-trips', () => {
  test('32,500 BigInts of more than 64 bits, and refuses one more', () => {
    const list = new Array(32_500).fill(2n ** 64n);
    expect(carried(list)).toEqual(list);
    expect(faultOf([...list, 2n ** 64n])).toBe(' holds more than 65000 values');
  });
});

test('strings, lists, byte strings and objects round-trip at the sizes where their encoding changes', () => {
  for (const size of [23, 24, 25, 31, 32, 47, 48, 49, 255, 256, 65_535, 65_536]) {
    expect(carried('x'.repeat(size))).toBe('x'.repeat(size));
    expect(carried('ž'.repeat(size))).toBe('ž'.repeat(size));
    expect(carried(new Uint8Array(size).fill(1))).toEqual(new Uint8Array(size).fill(1));
  }
  for (const size of [15, 16, 17, 65_000])
    expect(carried(new Array(size).fill(1))).toHaveLength(size);
  for (const size of [15, 16, 17, 26]) expect(carried(keyed(size))).toEqual(keyed(size));
});

describe('a record that arrives in several chunks', () => {
  test('decodes to the same value wherever it is split', () => {
    for (const value of values) {
      const bytes = written(value);
      for (let at = 0; at <= bytes.length; at += 1) {
        reader.begin([bytes.subarray(0, at), bytes.subarray(at)]);
        expect(reader.value()).toEqual(value);
        expect(reader.isAtEnd).toBe(true);
      }
      reader.begin(Array.from(bytes, (byte) => Uint8Array.of(byte)));
      expect(reader.value()).toEqual(value);
    }
  });
});
