// Written messages are stored in memory that later messages reuse.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Reader } from '../../../src/codec/reader.ts';
import { Writer } from '../../../src/codec/writer.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import { DATA, readData } from '../../../src/wire/data.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../../src/wire/framing/record.ts';

const LIMITS = { maxDataQueueBytes: 100_000_000, maxMessageBytes: 2_000_000 };
const nobody = { toParts: () => null, fromParts: () => undefined };

interface Frame {
  readonly type: number;
  readonly body: Uint8Array;
}

/** Reads written bytes only when the network takes them. */
class LateLink {
  readonly outbox: Outbox;
  readonly sent: string[] = [];
  #queue: Frame[] = [];
  readonly #taken: Frame[] = [];

  constructor() {
    const write = (type: number, body: Uint8Array) => void this.#queue.push({ type, body });
    const queuedBytes = () => this.#queue.reduce((sum, { body }) => sum + body.length, 0);
    this.outbox = new Outbox(
      {
        queuedBytes,
        hasLeft: () => this.#queue.length === 0,
        plan: () => {},
        write: (type, padded) =>
          write(type, padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES)),
        writePart: write,
      },
      LIMITS,
      new Writer(nobody),
    );
  }

  /** The sender changes its bytes at once. Returns the memory that they were copied to. */
  send(length: number, fill: number): ArrayBufferLike {
    const payload = new Uint8Array(length).fill(fill);
    const writer = this.outbox.open();
    writer?.number(DATA.send);
    writer?.number(1);
    writer?.payload(payload);
    const memory = writer?.slab.bytes.buffer ?? payload.buffer;
    expect(this.outbox.close(1)).toBe(true);
    payload.fill(0xff);
    this.sent.push(`${length} x ${fill}`);
    return memory;
  }

  drop(): void {
    this.#queue = [];
  }

  take(frames = this.#queue.length): void {
    const taken = this.#queue.splice(0, frames);
    this.#taken.push(...taken.map(({ type, body }) => ({ type, body: new Uint8Array(body) })));
  }

  finish(): void {
    do {
      this.outbox.flush();
      this.take();
    } while (!this.outbox.isEmpty);
  }

  /** The last bytes of the frames that the network has not taken. */
  get waitingBytes(): (number | undefined)[] {
    return this.#queue.map(({ body }) => body.at(-1));
  }

  /** The memory that the frames hold which the network has not taken. */
  get memory(): ReadonlySet<ArrayBufferLike> {
    return new Set(this.#queue.map(({ body }) => body.buffer));
  }

  get heldBytes(): number {
    return [...this.memory].reduce((sum, { byteLength }) => sum + byteLength, 0);
  }

  /** Describes each message by its length and its bytes. */
  get received(): string[] {
    const found: string[] = [];
    const nothing = () => {};
    const sink = { isClosed: false, asked: nothing, replied: nothing, failed: nothing };
    const sent = (_: number, payload: unknown) => found.push(textOf(payload));
    let parts: Uint8Array[] = [];
    for (const { type, body } of this.#taken) {
      const whole = type === FRAME.data ? body : [...parts, body];
      if (type === FRAME.part) parts.push(body);
      if (type === FRAME.last) parts = [];
      if (type === FRAME.part) continue;
      const all = { ...sink, cancelled: nothing, tallied: nothing, sent };
      expect(readData(whole, new Reader(nobody, () => 0), all)).toBe(null);
    }
    return found;
  }
}

function textOf(payload: unknown): string {
  if (!(payload instanceof Uint8Array)) return 'no bytes';
  const isEven = Buffer.from(payload).equals(Buffer.alloc(payload.length, payload[0]));
  return `${payload.length} x ${isEven ? (payload[0] ?? 0) : 'mixed'}`;
}

/** Sizes around those of records and slabs, and any others. */
const size = fc.oneof(
  fc.integer({ min: 1, max: 3_000 }),
  fc
    .tuple(
      fc.constantFrom(4_096, 32_768, 65_536, 98_304, 262_144),
      fc.integer({ min: -60, max: 60 }),
    )
    .map(([border, by]) => border + by),
  fc.integer({ min: 1, max: 300_000 }),
);
const step = fc.record({
  link: fc.nat({ max: 2 }),
  sizes: fc.array(size, { maxLength: 6 }),
  isFlushed: fc.boolean(),
  taken: fc.nat({ max: 5 }),
});

test('although outboxes reuse buffers, each message arrives unchanged, however late the links read their bytes', {
  tags: 'slow',
}, () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const links = [new LateLink(), new LateLink(), new LateLink()];
      let count = 0;
      for (const { link: at, sizes, isFlushed, taken } of steps) {
        const link = links[at] ?? new LateLink();
        for (const length of sizes) {
          count += 1;
          link.send(length, count % 251);
        }
        if (isFlushed) link.outbox.flush();
        link.take(taken);
      }
      for (const link of links) {
        link.finish();
        expect(link.received).toEqual(link.sent);
      }
    }),
    { numRuns: 60 },
  );
});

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
