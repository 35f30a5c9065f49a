import { expect, test } from 'vitest';
import { copyOf, kept } from '../../src/codec/byte-strings.ts';

const source = Buffer.from(Array.from({ length: 5_000 }, (_, n) => n % 251));

test.each([0, 1, 32, 33, 64, 65, 1_000, 2_047, 2_048, 4_000])(
  '`copyOf` copies %i bytes into a plain Uint8Array',
  (length) => {
    const copies = [7, 8, 9].map((from) => copyOf(source, from, length));
    for (const [i, copy] of copies.entries()) {
      expect(Object.getPrototypeOf(copy)).toBe(Uint8Array.prototype);
      expect(Buffer.compare(copy, source.subarray(7 + i, 7 + i + length))).toBe(0);
    }
  },
);

test.each([1, 65, 100, 2_047, 2_048])(
  'transferring the buffer of one `copyOf` result of %i bytes does not detach another',
  (length) => {
    const [first, second] = [copyOf(source, 0, length), copyOf(source, 0, length)];
    structuredClone(second, { transfer: [second.buffer as ArrayBuffer] });
    expect([first.length, first.buffer.byteLength, second.length]).toEqual([length, length, 0]);
  },
);

test('`kept` gives a small byte string its own buffer, so that it does not retain a larger one', () => {
  expect(kept(copyOf(source, 0, 100)).buffer.byteLength).toBe(100);
  expect(kept(source.subarray(0, 100)).buffer.byteLength).toBe(100);
  const large = copyOf(source, 0, 4_000);
  expect(kept(large)).toBe(large);
});
