// Written messages are stored in memory that later messages reuse.
import { expect, test } from 'vitest';
import { Writer } from '../../../src/codec/writer.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { LateLink, LIMITS, nobody } from './outbox-memory.fixtures.ts';

test('the bytes that a replaced link still has queued are not overwritten after the new link has resent the message', () => {
  const [former, next] = [new LateLink(), new LateLink()];
  former.send(400_000, 1);
  former.send(10, 13);
  former.outbox.flush();
  former.outbox.handOver(next.outbox);
  next.finish();
  for (let fill = 2; fill < 12; fill += 1) {
    next.send(400_000, fill);
    next.finish();
  }
  expect(next.received[0]).toBe('400000 x 1');
  expect(former.waitingBytes).toEqual([1, 1, 1, 1]);
});

test('the outbox still reuses buffers if its link drains only in the middle of large messages', () => {
  let isHeld = false;
  const slabs = new Set<ArrayBufferLike>();
  const host = {
    queuedBytes: () => 0,
    hasLeft: () => !isHeld,
    plan: () => {},
    write: () => {},
    writePart: (type: number, part: Buffer) => {
      isHeld = type === FRAME.last;
      slabs.add(part.buffer);
    },
  };
  const outbox = new Outbox(host, LIMITS, new Writer(nobody));
  for (let turn = 0; turn < 10; turn += 1) {
    for (let count = 0; count < 10; count += 1) {
      outbox.open()?.payload(new Uint8Array(100_000));
      outbox.close(1);
    }
    outbox.flush();
  }
  expect(slabs.size).toBeLessThanOrEqual(12);
});

test.each([200, 1_000, 40_000, 60_000, 66_000])(
  'queued messages of %i bytes have a memory overhead of at most 50 percent',
  (length) => {
    const link = new LateLink();
    for (let bytes = 0; bytes < 2_000_000; bytes += length) link.send(length, 1);
    link.outbox.flush(true);
    expect(link.heldBytes).toBeGreaterThan(2_000_000);
    expect(link.heldBytes).toBeLessThan(3_000_000);
  },
);

/** Sends 16 messages in each of 25 ticks. Returns the bytes allocated in the last 20 ticks. */
function newMemory(length: number): number {
  const link = new LateLink();
  const known = new Set<ArrayBufferLike>();
  let newBytes = 0;
  for (let turn = 0; turn < 25; turn += 1) {
    for (let count = 0; count < 16; count += 1) link.send(length, 1);
    do {
      link.outbox.flush();
      for (const buffer of link.memory) {
        if (turn >= 5 && !known.has(buffer)) newBytes += buffer.byteLength;
        known.add(buffer);
      }
      link.drop();
    } while (!link.outbox.isIdle);
  }
  return newBytes;
}

test.each([10_000, 24_000, 40_000, 60_000])(
  'a steady stream of messages of %i bytes needs no new memory',
  (length) => {
    expect(newMemory(length)).toBe(0);
  },
);

test.each([1_000, 24_000, 40_000, 60_000])(
  'messages of %i bytes are sent from the buffer into which they were encoded, without a copy',
  (length) => {
    const link = new LateLink();
    const written = Array.from({ length: 6_000_000 / length }, () => link.send(length, 1));
    link.outbox.flush(true);
    const leaving = link.memory;
    // The first slabs of a link are small, and a last record may be short.
    const steady = written.slice(written.length / 10, -written.length / 10);
    expect(steady.filter((buffer) => !leaving.has(buffer)).length).toBe(0);
    expect(new Set(steady).size).toBeGreaterThan(60);
  },
);
