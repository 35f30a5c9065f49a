import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Pieces, sendAhead } from '../../../src/wire/framing/pieces.ts';

const bytes = (text: string) => new Uint8Array(Buffer.from(text));

function sent(text: string, maxPieceBytes: number): readonly (readonly [number, string])[] {
  const pieces: (readonly [number, string])[] = [];
  const { at, last } = sendAhead(bytes(text), maxPieceBytes, (from, piece) =>
    pieces.push([from, Buffer.from(piece).toString()]),
  );
  return [...pieces, [at, Buffer.from(last).toString()]];
}

test('a message is split into pieces, which are sent in order with their offsets', () => {
  expect(sent('', 3)).toEqual([[0, '']]);
  expect(sent('abc', 3)).toEqual([[0, 'abc']]);
  expect(sent('abcdefg', 3)).toEqual([
    [0, 'abc'],
    [3, 'def'],
    [6, 'g'],
  ]);
});

test('an incomplete or oversized message is dropped, and does not corrupt the next one', () => {
  const pieces = new Pieces(6);
  pieces.add(0, bytes('abc'));
  expect(pieces.end(6, bytes('g'))).toBe(null);
  pieces.add(3, bytes('def'));
  expect(pieces.end(3, bytes('g'))).toBe(null);
  pieces.add(0, bytes('abc'));
  expect(pieces.end(3, bytes('defg'))).toBe(null);
  expect(pieces.end(0, bytes('abcdefg'))).toBe(null);
  // A piece of an interrupted message, and then all pieces of the next message.
  pieces.add(0, bytes('xyz'));
  pieces.add(0, bytes('abc'));
  expect(pieces.end(3, bytes('def'))).toEqual(bytes('abcdef'));
  pieces.add(0, bytes('xyz'));
  expect(pieces.end(0, bytes('abc'))).toEqual(bytes('abc'));
  expect(pieces.end(3, bytes('def'))).toBe(null);
});

test('bytes of any length are reassembled unchanged', async () => {
  const pieces = new Pieces(100);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), fc.integer({ min: 1, max: 30 }), (data, max) => {
      const { at, last } = sendAhead(data, max, (from, piece) => pieces.add(from, piece.slice()));
      expect(pieces.end(at, last)).toEqual(data);
    }),
  );
});

test('a message is dropped if it arrives in too many tiny or empty pieces', () => {
  // 64 pieces of any size, and one more for each 128 bytes of the largest message.
  const pieces = new Pieces(12_800);
  const add = (count: number) => {
    for (let at = 0; at < count; at += 1) pieces.add(at, bytes('x'));
  };
  add(164);
  expect(pieces.end(164, bytes('x'))?.length).toBe(165);
  add(165);
  expect(pieces.end(165, bytes('x'))).toBe(null);
  add(1);
  for (let count = 0; count < 164; count += 1) pieces.add(1, bytes(''));
  expect(pieces.end(1, bytes('x'))).toBe(null);
});
