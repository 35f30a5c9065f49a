/** Writes a response of `node:http` at the pace of its reader, and disconnects a stalled reader. */
import type { ServerResponse } from 'node:http';
import { WEB } from '../limits/web.ts';
import type { Clock, Timer } from '../ports.ts';
import { isClosed } from './node-request.ts';

/** A string up to this length fits into one write, since UTF-8 needs at most 3 bytes per unit. */
const SHORT_LENGTH = WEB.writeBytes / 3;

/** Its methods never throw, because one loop writes a new state to all viewers of an entity. */
export class NodeWriter {
  /** Resolves when the response has been ended, or its connection has closed. */
  readonly done: Promise<void>;
  /** Called when the reader is ready again after `write` has returned false. */
  onReady = () => {};
  readonly #res: ServerResponse;
  readonly #clock: Clock;
  #finish = () => {};
  #stalled: Timer;
  /** The part of a large write that waits for the reader. */
  #rest: Uint8Array | undefined;
  #isEnding = false;
  #isDone = false;

  constructor(res: ServerResponse, clock: Clock) {
    this.#res = res;
    this.#clock = clock;
    this.done = new Promise((resolve) => {
      this.#finish = () => {
        this.#isDone = true;
        resolve();
      };
    });
    // Use one permanent `drain` listener, because the compression middleware of Express does not
    // support removing listeners for that event.
    res.on('drain', () => this.#drained());
    res.on('close', () => {
      clock.clearTimeout(this.#stalled);
      this.#finish();
    });
    if (isClosed(res)) this.#finish();
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Uses `setHeader`, because a stop recognises a stream by reading its content type. */
  begin(status: number, headers: Iterable<readonly [string, string | readonly string[]]>): void {
    if (this.#isDone) return;
    try {
      this.#res.statusCode = status;
      for (const [name, value] of headers) this.#res.setHeader(name, value);
    } catch {
      this.abort();
    }
  }

  write(data: string | Uint8Array): boolean {
    if (typeof data === 'string' && data.length <= SHORT_LENGTH) return this.#writePart(data);
    // Split large data into small writes. `drain` is emitted only after a whole write has been
    // sent, so with one large write, a slow reader would look like a stalled one.
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    for (let at = 0; at < bytes.length; at += WEB.writeBytes) {
      const end = at + WEB.writeBytes;
      if (this.#writePart(bytes.subarray(at, end))) continue;
      if (end < bytes.length) this.#rest = bytes.subarray(end);
      return false;
    }
    return true;
  }

  /** Ends the response after all earlier data. A short `last` needs no write of its own. */
  close(last = ''): void {
    const isShort = last.length <= SHORT_LENGTH;
    if (!isShort) this.write(last);
    this.#isEnding = true;
    if (this.#rest || this.#isDone) return;
    this.#awaitReader();
    try {
      if (isShort && last) this.#res.end(last);
      else this.#res.end();
      this.#finish();
    } catch {
      this.abort();
    }
  }

  /** Closes the connection, which is the only way to report a failure after the headers. */
  abort(): void {
    this.#res.destroy();
    this.#finish();
  }

  #writePart(part: string | Uint8Array): boolean {
    if (this.#isDone) return false;
    try {
      if (this.#res.write(part)) return true;
      this.#awaitReader();
    } catch {
      this.abort();
    }
    return false;
  }

  #awaitReader(): void {
    this.#clock.clearTimeout(this.#stalled);
    this.#stalled = this.#clock.setTimeout(() => this.#res.destroy(), WEB.stalledMs);
  }

  #drained(): void {
    if (this.#isDone) return;
    this.#clock.clearTimeout(this.#stalled);
    const rest = this.#rest;
    this.#rest = undefined;
    const isReady = !rest || this.write(rest);
    if (this.#isEnding) this.close();
    else if (isReady) this.onReady();
  }
}
