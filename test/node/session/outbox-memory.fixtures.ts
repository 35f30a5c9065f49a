import { expect } from 'vitest';
import { Reader } from '../../../src/codec/reader.ts';
import { Writer } from '../../../src/codec/writer.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import { DATA, readData } from '../../../src/wire/data.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../../src/wire/framing/record.ts';

export const LIMITS = { maxDataQueueBytes: 100_000_000, maxMessageBytes: 2_000_000 };
export const nobody = { toParts: () => null, fromParts: () => undefined };

interface Frame {
  readonly type: number;
  readonly body: Uint8Array;
}

/** Reads written bytes only when the network takes them. */
export class LateLink {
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
