import fc from 'fast-check';
import { expect, test } from 'vitest';
import { lengthOf, piecesOf } from '../../../src/codec/bytes.ts';
import { Reader } from '../../../src/codec/reader.ts';
import { Slab } from '../../../src/codec/slabs.ts';
import { Writer } from '../../../src/codec/writer.ts';
import { Inflow } from '../../../src/node/session/inflow.ts';
import type { Bytes } from '../../../src/ports.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';

const PART_BYTES = 65_536;
const nobody = { toParts: () => null, fromParts: () => undefined };
const counting = (length: number) => new Uint8Array(length).map((_, at) => at % 251);

function written(value: unknown): Uint8Array {
  const writer = new Writer(nobody);
  writer.begin(0);
  writer.payload(value);
  return writer.finish(0);
}

/** Delivers the parts as a link does: in one buffer, which changes after each call. */
function flow<T>(inflow: Inflow, message: Uint8Array, read: (whole: Bytes) => T) {
  const buffer = new Uint8Array(PART_BYTES);
  for (let at = 0; ; at += PART_BYTES) {
    const part = message.subarray(at, at + PART_BYTES);
    const isLast = at + PART_BYTES >= message.length;
    buffer.set(part);
    const result = inflow.take(
      isLast ? FRAME.last : FRAME.part,
      buffer.subarray(0, part.length),
      read,
    );
    buffer.fill(0xee);
    if (isLast || result !== null) return result;
  }
}

function valueIn(whole: Bytes): unknown {
  const reader = new Reader(nobody, () => 0);
  reader.begin(whole);
  return reader.value();
}

test.each<[string, (bytes: Uint8Array) => unknown, (value: never) => unknown]>([
  ['alone', (bytes) => bytes, (value) => value],
  ['in an event', (data) => ({ type: 'file', data, after: 1.5 }), ({ data }) => data],
  ['after a short length', (bytes) => [Buffer.from('c600000001', 'hex'), bytes], (list) => list[1]],
  ['in a map', (bytes) => new Map([[1, bytes]]), (map: Map<number, unknown>) => map.get(1)],
])(
  'a long byte string %s is reassembled directly in the array that the receiver gets, without another copy',
  (_, wrap, unwrap) => {
    const bytes = counting(200_000);
    flow(new Inflow(1_048_576), written(wrap(bytes)), (whole) => {
      const found = unwrap(valueIn(whole) as never) as Uint8Array;
      expect(found).toBe(piecesOf(whole)[1]);
      expect([Buffer.isBuffer(found), found.buffer.byteLength]).toEqual([false, 200_000]);
      expect(Buffer.compare(found, bytes)).toBe(0);
    });
    expect.assertions(3);
  },
);

test('the length of one byte string does not affect how the next message is split', () => {
  const inflow = new Inflow(1_048_576);
  const lengths = (whole: Bytes) => piecesOf(whole).map(({ length }) => length);
  flow(inflow, written(counting(0x01_c6_00)), lengths);
  const next = Buffer.concat([Buffer.of(2, 0, 0), written(counting(200_000))]);
  expect(flow(inflow, next, lengths)).toEqual([8, 200_000]);
});

test('reassembled messages are intact and stay so, even if their content imitates the header of a long byte string', {
  tags: 'slow',
}, () => {
  const decoy = fc.integer({ min: 60_000, max: 300_000 }).map((length) => {
    const bytes = Buffer.from('c600000000', 'hex');
    bytes.writeUInt32BE(length, 1);
    return new Uint8Array(bytes);
  });
  const long = fc.integer({ min: 65_000, max: 140_000 }).map(counting);
  const text = fc.nat(2_000).map((length) => 'x'.repeat(length));
  const message = fc.tuple(
    fc.array(fc.oneof(decoy, text), { maxLength: 2 }),
    long,
    fc.option(long),
  );
  const inflow = new Inflow(400_000);
  fc.assert(
    fc.property(message, message, (first, second) => {
      const values = [first, second].map((value) => flow(inflow, written(value), valueIn));
      expect(Buffer.compare(written(values), written([first, second]))).toBe(0);
    }),
    { numRuns: 50 },
  );
});

test('a truncated byte string is refused, and exposes no memory beyond the bytes that were sent', () => {
  const message = written(counting(200_000)).subarray(0, 70_000);
  expect(flow(new Inflow(1_048_576), message, lengthOf)).toBe(70_000);
  expect(() => flow(new Inflow(1_048_576), message, valueIn)).toThrow('a length exceeds the bytes');
});

test('a short frame that declares a long byte string allocates no memory for that length', () => {
  const message = written(counting(200_000)).subarray(0, 6);
  const reserved = (whole: Bytes) => Math.max(...piecesOf(whole).map((p) => p.buffer.byteLength));
  expect(flow(new Inflow(1_048_576), message, reserved)).toBeLessThan(1_024);
});

test('a declared length above the message size limit is not allocated', () => {
  const message = written(counting(200_000)).subarray(0, 70_000);
  const reserved = (whole: Bytes) => piecesOf(whole).map(({ buffer }) => buffer.byteLength);
  expect(Math.max(...(flow(new Inflow(100_000), message, reserved) as number[]))).toBeLessThan(
    125_001,
  );
});

test('after an oversized message and an undersized part are refused, the next message is still reassembled', () => {
  const inflow = new Inflow(100_000);
  expect(flow(inflow, written(counting(99_996)), valueIn)).toBe('too_large');
  expect(inflow.take(FRAME.part, counting(65_535), valueIn)).toBe('too_small');
  expect(flow(inflow, written(counting(99_995)), lengthOf)).toBe(100_000);
});

test('a long byte string counts toward the message size limit', () => {
  const message = written([counting(70_000), counting(40_000)]);
  expect(flow(new Inflow(100_000), message, lengthOf)).toBe('too_large');
});

test('the buffer of a message is not returned to the pool while its handler runs', () => {
  const text = 'x'.repeat(100_000);
  const read = (whole: Bytes) => {
    Slab.take(131_072).bytes.fill(0);
    return valueIn(whole) === text;
  };
  expect(flow(new Inflow(1_048_576), written(text), read)).toBe(true);
});
