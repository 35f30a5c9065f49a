/** The change of a socket to the shared buffer loses no chunk, and keeps their order. */
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Room } from '../../src/transport/direct-reader.ts';
import { readIntoSharedBuffer, SHARED_BYTES } from '../../src/transport/shared-buffer.ts';
import { FULL_TURN_BYTES, SocketReader } from '../../src/transport/socket-reader.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { endTurn, sockets } from './sockets.ts';

/** The reader of a member, in a turn in which no other link waits. */
async function member(deliver: (chunk: Uint8Array) => void = () => {}, room: Room = () => null) {
  const { near } = await sockets();
  const reader = new SocketReader(near, false, deliver);
  reader.shareBuffer(room);
  reader.open();
  near.resume();
  await new Promise(setImmediate);
  return { near, reader, isShared: () => reader.fullBytes === SHARED_BYTES };
}

test('a stream without the fields of a socket keeps its own buffers', () => {
  expect(
    readIntoSharedBuffer(
      new PassThrough(),
      () => {},
      () => false,
    ),
  ).toBe(false);
});

test('the buffer changes after a short read, and not after a full one', async () => {
  const { near, isShared } = await member();
  near.emit('data', Buffer.alloc(FULL_TURN_BYTES));
  expect(isShared()).toBe(false);
  await expect.poll(() => near.emit('data', Buffer.alloc(1)) && isShared()).toBe(true);
});

test('the buffer does not change while chunks are in the stream', async () => {
  const { near, isShared } = await member();
  near.pause().push('later');
  near.emit('data', Buffer.from('now'));
  expect(isShared()).toBe(false);
});

test('no direct read overtakes chunks in the stream', async () => {
  const room = vi.fn(() => null);
  const { near } = await member(() => {}, room);
  near.pause().push('later');
  near.emit('data', Buffer.alloc(256));
  expect(room).not.toHaveBeenCalled();
});

test('the buffer does not change while a chunk waits for its turn', async () => {
  const [slow, { near, reader, isShared }] = await Promise.all([member(endTurn), member()]);
  slow.near.emit('data', Buffer.alloc(1));
  near.emit('data', Buffer.alloc(1));
  expect([reader.hasUnread, isShared()]).toEqual([true, false]);
});

test('slow members hear all bytes in order before the end of their links', async () => {
  const sent = Buffer.alloc(1_000_000).map((_, at) => at % 251);
  const hear = async (_: unknown, index: number) => {
    const { near, far } = await sockets();
    const link = tcpLink(near);
    const bytes = sent.subarray(index);
    const chunks: Buffer[] = [];
    let isShared = false;
    const data = (chunk: Uint8Array) => {
      chunks.push(Buffer.from(chunk));
      if (isShared) return endTurn();
      isShared = chunk.buffer.byteLength === SHARED_BYTES;
      if (!isShared) return void far.write(bytes.subarray(chunks.length, chunks.length + 1));
      far.end(bytes.subarray(chunks.length));
      // The end of this side must not start reads while a chunk waits.
      const ending = setInterval(() => link?.end(), 1);
      onTestFinished(() => clearInterval(ending));
    };
    link?.keep();
    far.write(bytes.subarray(0, 1));
    const error = await new Promise((closed) => link?.open({ data, drain: () => {}, closed }));
    return [error, Buffer.concat(chunks).equals(bytes)];
  };
  expect(await Promise.all(Array.from({ length: 3 }, hear))).toEqual(Array(3).fill([null, true]));
});
