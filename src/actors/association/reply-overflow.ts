/**
 * The large replies to one peer that did not fit into its send queue. Their work is done, so they
 * borrow memory from a reserve instead of being dropped, and leave when nothing else waits. After
 * `FIXED.replyBurstMs`, they share the link with other messages.
 */
import { FIXED } from '../../limits.ts';
import type { SpareMessages } from '../../node/session/outbox.ts';
import type { Clock } from '../../ports.ts';

/** The memory that all peers of a node share, so that its bound does not grow with their number. */
export interface ReplyReserve {
  freeBytes: number;
}

interface Borrowed {
  /** The method or actor that has replied. */
  readonly source: string;
  readonly padded: Buffer;
}

export class ReplyOverflow implements SpareMessages {
  readonly #reserve: ReplyReserve;
  readonly #clock: Pick<Clock, 'now'>;
  /** By the number of the ask, oldest first. */
  readonly #borrowed = new Map<number, Borrowed>();
  /** The sources whose replies have filled the queue, each with the bytes that it has borrowed. */
  readonly #sources = new Map<string, number>();
  #borrowsSince = 0;

  constructor(reserve: ReplyReserve, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#reserve = reserve;
  }

  get isEmpty(): boolean {
    return this.#borrowed.size === 0;
  }

  get isOverdue(): boolean {
    return !this.isEmpty && this.#clock.now() - this.#borrowsSince > FIXED.replyBurstMs;
  }

  get hasSources(): boolean {
    return this.#sources.size > 0;
  }

  /** Records that a reply of the source has filled the queue, or has found it full. */
  mark(source: string): void {
    if (this.#sources.has(source)) return;
    // Actors come and go, and may never be asked again.
    if (this.#sources.size >= FIXED.maxOverflowSources) this.#forgetSources();
    if (this.#sources.size < FIXED.maxOverflowSources) this.#sources.set(source, 0);
  }

  /** Whether the source is marked, and its replies still exceed the free bytes of the queue. */
  overflows(source: string, freeBytes: number): boolean {
    if (freeBytes > 0 && this.isEmpty) this.#sources.clear();
    const bytes = this.#sources.get(source);
    return bytes !== undefined && bytes >= freeBytes;
  }

  mayBorrow(source: string, bytes: number): boolean {
    return !this.isOverdue && this.#sources.has(source) && bytes <= this.#reserve.freeBytes;
  }

  borrow(ask: number, source: string, padded: Buffer): void {
    // A faulty peer may use the number of an ask twice.
    this.remove(ask);
    if (this.isEmpty) this.#borrowsSince = this.#clock.now();
    this.#borrowed.set(ask, { source, padded });
    this.#count(source, padded.length);
  }

  /** Returns the source of the reply, if the reply was still here. */
  remove(ask: number): string | undefined {
    const reply = this.#borrowed.get(ask);
    if (reply === undefined) return undefined;
    this.#borrowed.delete(ask);
    this.#count(reply.source, -reply.padded.length);
    return reply.source;
  }

  take(): Buffer | undefined {
    for (const [ask, { padded }] of this.#borrowed) {
      this.remove(ask);
      return padded;
    }
    return undefined;
  }

  clear(): void {
    for (const ask of this.#borrowed.keys()) this.remove(ask);
    this.#sources.clear();
  }

  #count(source: string, bytes: number): void {
    this.#reserve.freeBytes -= bytes;
    this.#sources.set(source, (this.#sources.get(source) ?? 0) + bytes);
  }

  #forgetSources(): void {
    for (const [source, bytes] of this.#sources) if (bytes === 0) this.#sources.delete(source);
  }
}
