import { expect, test } from 'vitest';
import { lengthOf, piecesOf } from '../../../src/codec/bytes.ts';
import { Slab } from '../../../src/codec/slabs.ts';
import { Inflow } from '../../../src/node/session/inflow.ts';
import type { Bytes } from '../../../src/ports.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { counting, flow, valueIn, written } from './inflow.fixtures.ts';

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

test('a truncated byte string is refused, and exposes no memory beyond the bytes that were sent', () => {
  const message = written(counting(200_000)).subarray(0, 70_000);
  expect(flow(new Inflow(1_048_576), message, lengthOf)).toBe(70_000);
  expect(() => flow(new Inflow(1_048_576), message, valueIn)).toThrow(
    'a declared length exceeds the remaining bytes',
  );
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
