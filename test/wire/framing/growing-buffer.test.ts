import { expect, test } from 'vitest';
import { Slab } from '../../../src/codec/slabs.ts';
import { GrowingBuffer } from '../../../src/wire/framing/growing-buffer.ts';

test.each([
  [1, 1_048_576, 640],
  [3_000, 1_048_576, 5_120],
  [66_000, 70_000, 87_500],
])(
  'a `GrowingBuffer` with %i bytes and a limit of %i allocates at most %i bytes',
  (bytes, maxBytes, reserved) => {
    const buffer = new GrowingBuffer();
    buffer.add(new Uint8Array(bytes), maxBytes);
    expect(buffer.bytes.buffer.byteLength).toBeLessThanOrEqual(reserved);
  },
);

test('a `GrowingBuffer` returns its memory to the pool when it outgrows it, and on `clear`', () => {
  const buffer = new GrowingBuffer();
  const [first, second] = [1_024, 3_072].map((bytes) => {
    buffer.add(new Uint8Array(bytes), 4_096);
    return buffer.bytes.buffer;
  });
  expect(Slab.take(1_024).bytes.buffer).toBe(first);
  buffer.clear();
  expect(Slab.take(4_096).bytes.buffer).toBe(second);
});
