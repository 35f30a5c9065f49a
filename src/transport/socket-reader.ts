import type { Duplex } from 'node:stream';
import { DirectReader, type Room } from './direct-reader.ts';
import { countRead, mayReadNow, type ScheduledReader, scheduleRead } from './read-scheduler.ts';
import { readIntoSharedBuffer, SHARED_BYTES } from './shared-buffer.ts';

// Taken at import, so fake timers installed later do not stop it.
const { performance, setImmediate } = globalThis;

/** The largest chunk of Node.js's own reads. A link without the shared buffer yields after it. */
export const FULL_TURN_BYTES = 65_536;

/** Delivers the chunks of a stream when the read scheduler allows. */
export class SocketReader implements ScheduledReader {
  isStranger: boolean;
  readonly #stream: Duplex;
  readonly #deliver: (chunk: Uint8Array) => void;
  #waiting: Uint8Array | null = null;
  #buffer: 'own' | 'wanted' | 'shared' = 'own';
  #direct: DirectReader | null = null;
  #onDelivered: (() => void) | null = null;

  constructor(stream: Duplex, isStranger: boolean, deliver: (chunk: Uint8Array) => void) {
    this.#stream = stream;
    this.isStranger = isStranger;
    this.#deliver = deliver;
  }

  open(): void {
    this.#stream.on('data', (chunk: Uint8Array) => {
      this.#take(chunk);
      if (this.#buffer !== 'wanted' || this.hasUnread) return;
      // Chunks in the stream must come first, and after a full read Node.js reads on at once.
      if (this.#stream.readableLength > 0 || chunk.length >= FULL_TURN_BYTES) return;
      const isShared = readIntoSharedBuffer(
        this.#stream,
        (read) => this.#take(read),
        () => this.#direct?.isWanted === true,
      );
      this.#buffer = isShared ? 'shared' : 'own';
    });
  }

  /** From now on, a chunk may be valid only during its delivery. Not for a stream with TLS. */
  shareBuffer(room: Room): void {
    this.#direct = new DirectReader(this.#stream, room, this.#deliver);
    if (this.#buffer === 'own') this.#buffer = 'wanted';
  }

  /** The most bytes of one read. A full read means that more data waits. */
  get fullBytes(): number {
    return this.#buffer === 'shared' ? SHARED_BYTES : FULL_TURN_BYTES;
  }

  #take(chunk: Uint8Array): void {
    if (!mayReadNow(this)) return this.#wait(chunk);
    const since = performance.now();
    if (this.#deliverAndReadOn(chunk, since)) this.yieldTurn();
    countRead(since);
  }

  /** Returns true if the link should yield its turn. */
  #deliverAndReadOn(chunk: Uint8Array, since: number): boolean {
    this.#deliver(chunk);
    // Before the change of the buffer, the stream may hold bytes that come first.
    return this.#buffer === 'shared' && this.#direct?.readOn(chunk.length, since) === true;
  }

  get hasUnread(): boolean {
    return this.#waiting !== null;
  }

  /** Keeps the chunk. Later data stays in the paused stream, and cannot overtake the chunk. */
  #wait(chunk: Uint8Array): void {
    this.#waiting = this.#buffer === 'shared' ? Buffer.from(chunk) : chunk;
    this.#stream.pause();
    scheduleRead(this);
  }

  /** Lets timers and other links run, or Node.js would read up to 2 MiB from one link first. */
  yieldTurn(): void {
    this.#stream.pause();
    setImmediate(() => this.#resume());
  }

  #resume(): void {
    if (!this.hasUnread) this.#stream.resume();
  }

  read(): void {
    const chunk = this.#waiting;
    this.#waiting = null;
    try {
      if (chunk) this.#deliverAndReadOn(chunk, performance.now());
    } finally {
      if (this.#onDelivered) this.#onDelivered();
      else if (this.isStranger) this.#stream.resume();
      // More data in the stream would otherwise be read at once, before any timer.
      else this.yieldTurn();
    }
  }

  /** Calls `end` after all data was delivered, or at once if none waits. */
  whenDelivered(end: () => void): void {
    if (this.hasUnread) this.#onDelivered = end;
    else end();
  }
}
