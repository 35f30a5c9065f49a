import { expect, test } from 'vitest';
import { piecesOf } from '../../../src/codec/bytes.ts';
import { DataWriter } from '../../../src/node/session/data-writer.ts';
import type { Bytes } from '../../../src/ports.ts';

function setUp(takesPieces = true) {
  const link = { queuedBytes: 0, ...(takesPieces && { writePieces: () => true }) };
  /** The lengths of the pieces of each write. */
  const writes: number[][] = [];
  const write = (bytes: Bytes) => void writes.push(piecesOf(bytes).map(({ length }) => length));
  return { link, writes, writer: new DataWriter({ link, write }) };
}

test('a flush passes all buffered records to the link in one write, in their order', () => {
  const { writer, writes } = setUp();
  writer.write(new Uint8Array(10));
  writer.write([new Uint8Array(5), new Uint8Array(20)]);
  expect(writes).toEqual([]);
  expect(writer.queuedBytes).toBe(35);

  writer.flush();
  writer.flush();
  expect(writes).toEqual([[10, 5, 20]]);
  expect(writer.queuedBytes).toBe(0);
});

test("records are written before the flush as soon as they would fill the link's buffer", () => {
  const { writer, writes, link } = setUp();
  link.queuedBytes = 150_000;
  writer.write(new Uint8Array(60_000));
  expect(writes).toEqual([]);
  writer.write(new Uint8Array(60_000));
  expect(writes).toEqual([[60_000, 60_000]]);
});

test('a link without `writePieces` gets one write per record, to avoid a copy', () => {
  const { writer, writes } = setUp(false);
  writer.write(new Uint8Array(10));
  writer.write(new Uint8Array(20));
  expect(writes).toEqual([[10], [20]]);
});

test("`bytesInLink` counts all written bytes until the link's queue is completely empty", () => {
  const { writer, link } = setUp();
  writer.write(new Uint8Array(10));
  writer.write(new Uint8Array(20));
  writer.flush();
  link.queuedBytes = 1;
  expect(writer.bytesInLink()).toBe(30);
  link.queuedBytes = 0;
  expect(writer.bytesInLink()).toBe(0);
});
