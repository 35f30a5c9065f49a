import type { Duplex } from 'node:stream';
import { countRead, mayReadNow, type ScheduledReader, scheduleRead } from './read-scheduler.ts';
import { retained } from './shared-buffer.ts';

// Captured at import, so that fake timers installed later have no effect here.
const { performance, setImmediate } = globalThis;

/** Delivers the chunks of a stream when the read scheduler allows. */
export class SocketReader implements ScheduledReader {
  isUnauthenticated: boolean;
  readonly #stream: Duplex;
  readonly #deliver: (chunk: Uint8Array) => void;
  #waiting: Uint8Array | null = null;
  #onDelivered: (() => void) | null = null;

  constructor(stream: Duplex, isUnauthenticated: boolean, deliver: (chunk: Uint8Array) => void) {
    this.#stream = stream;
    this.isUnauthenticated = isUnauthenticated;
    this.#deliver = deliver;
  }

  open(): void {
    this.#stream.on('data', (chunk: Uint8Array) => this.#take(chunk));
  }

  #take(chunk: Uint8Array): void {
    if (!mayReadNow(this)) return this.#wait(chunk);
    const since = performance.now();
    this.#deliver(chunk);
    countRead(since);
  }

  get hasUnread(): boolean {
    return this.#waiting !== null;
  }

  /** Keeps the chunk. Later data stays in the paused stream, and cannot overtake the chunk. */
  #wait(chunk: Uint8Array): void {
    this.#waiting = retained(chunk);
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
      if (chunk) this.#deliver(chunk);
    } finally {
      if (this.#onDelivered) this.#onDelivered();
      else if (this.isUnauthenticated) this.#stream.resume();
      // Yield, or further data in the stream would be read at once, before any timer.
      else this.yieldTurn();
    }
  }

  /** Calls `end` after all data was delivered, or at once if none waits. */
  whenDelivered(end: () => void): void {
    if (this.hasUnread) this.#onDelivered = end;
    else end();
  }
}
