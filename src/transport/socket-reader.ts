import type { Duplex } from 'node:stream';
import { countRead, mayReadNow, type ScheduledReader, scheduleRead } from './read-scheduler.ts';
import { retained } from './shared-buffer.ts';
import { SLICE_MS } from './time-slices.ts';

// Captured at import, so that fake timers installed later have no effect here.
const { performance, setImmediate } = globalThis;

/** Delivers the chunks of a stream when the read scheduler allows. */
export class SocketReader implements ScheduledReader {
  isUnauthenticated: boolean;
  readonly #stream: Duplex;
  readonly #deliver: (chunk: Uint8Array) => void;
  #waiting: Uint8Array | null = null;
  #isHurried = false;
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
    if (!this.#isHurried && !mayReadNow(this)) return this.#wait(chunk);
    const since = performance.now();
    this.#deliver(chunk);
    countRead(since);
    if (this.#isHurried && performance.now() - since >= SLICE_MS) this.#pauseForTurn();
  }

  /** From now on, only a slow read ends the turn of this stream. */
  hurry(): void {
    this.#isHurried = true;
    // Leave the queue of the scheduler, in which each link may take long.
    if (this.hasUnread) setImmediate(() => this.read());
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
    if (!this.#isHurried) this.#pauseForTurn();
  }

  #pauseForTurn(): void {
    this.#stream.pause();
    setImmediate(() => this.#resume());
  }

  #resume(): void {
    if (!this.hasUnread) this.#stream.resume();
  }

  read(): void {
    const chunk = this.#waiting;
    if (chunk === null) return;
    this.#waiting = null;
    try {
      this.#deliver(chunk);
    } finally {
      if (this.#onDelivered) this.#onDelivered();
      else if (this.isUnauthenticated) this.#stream.resume();
      // Yield, or further data in the stream would be read at once, before any timer.
      else this.#pauseForTurn();
    }
  }

  /** Calls `end` after all data was delivered, or at once if none waits. */
  whenDelivered(end: () => void): void {
    if (this.hasUnread) this.#onDelivered = end;
    else end();
  }
}
