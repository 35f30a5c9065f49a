/**
 * The data that is queued for one peer. Records leave in order of arrival. A message larger than a
 * record leaves in parts, which alternate with records. Such a message delays only the messages to
 * the same actor, which must not overtake it.
 */

import type { Slab } from '../../codec/slabs.ts';
import { FIXED } from '../../limits.ts';
import { Fifo } from '../../support/fifo.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import { FRAME } from '../../wire/framing/frame.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../wire/framing/record.ts';
import { TargetCounts } from './target-counts.ts';

const ROOM_BYTES = RECORD_HEAD_BYTES + TAG_BYTES;
/** The overhead counted for each entry, or tiny entries would far exceed the queue's limit. */
export const ENTRY_BYTES = 256;

interface BacklogItem {
  /** The body, with free bytes before it for the head of a record and after it for a tag. */
  readonly padded: Buffer;
  /** The number of one-way messages in the item. If it is dropped, they are reported as lost. */
  readonly oneWayMessages: number;
  /** The slab that holds the body. Null if the body has its own buffer. */
  readonly slab: Slab | null;
}

interface Large extends BacklogItem {
  readonly target: number | null;
  /**
   * The number of records that must have been sent before this message may be sent: all those that
   * were queued earlier.
   */
  readonly after: number;
  writtenBytes: number;
}

/** The next frame to sign and write: a padded body, or an unpadded part of a large message. */
export interface Piece {
  readonly type: number;
  readonly bytes: Buffer;
  readonly isPadded: boolean;
  /** The slab to release once the piece has left. Null while later pieces still use it. */
  readonly slab: Slab | null;
}

export class Backlog {
  readonly #records = new Fifo<BacklogItem>();
  /** Messages sent in parts, and messages which must not overtake them. */
  readonly #large = new Fifo<Large>();
  /** The actors with messages in `#large`. */
  readonly #targets = new TargetCounts();
  #put = 0;
  #taken = 0;
  #isLargeNext = false;
  #bytes = 0;

  /** All waiting bytes, with the memory of their entries. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#records.length === 0 && this.#large.length === 0;
  }

  get hasRecords(): boolean {
    return this.#records.length > 0;
  }

  /** Whether a message to this target would overtake an earlier one to the same actor. */
  isAhead(target: number | null): boolean {
    if (target === null || this.#large.length === 0) return false;
    // System messages keep their order with the messages to all actors.
    return target === SYSTEM_ACTOR || this.#targets.has(target) || this.#targets.has(SYSTEM_ACTOR);
  }

  putRecord(padded: Buffer, oneWayMessages: number, slab: Slab | null): void {
    this.#records.push({ padded, oneWayMessages, slab });
    this.#put += 1;
    this.#bytes += cost(padded);
  }

  /** Adds a whole message that leaves in parts, or goes to an actor with a message in `#large`. */
  putLarge(padded: Buffer, oneWayMessages: number, slab: Slab | null, target: number | null): void {
    this.#large.push({ padded, oneWayMessages, slab, target, after: this.#put, writtenBytes: 0 });
    this.#bytes += cost(padded);
    if (target !== null) this.#targets.add(target);
  }

  next(): Piece | null {
    const large = this.#large.first;
    const mayGo = large !== undefined && large.after <= this.#taken;
    if (mayGo && (this.#isLargeNext || this.#records.length === 0)) {
      this.#isLargeNext = false;
      return this.#pieceOf(large);
    }
    this.#isLargeNext = true;
    const record = this.#records.shift();
    if (record === undefined) return null;
    this.#taken += 1;
    this.#bytes -= cost(record.padded);
    return { type: FRAME.data, bytes: record.padded, isPadded: true, slab: record.slab };
  }

  /**
   * Moves everything to another link, in order. A partly sent message starts from the beginning.
   */
  moveTo(to: Backlog): void {
    for (const { padded, oneWayMessages, slab } of this.#records.take())
      to.putRecord(padded, oneWayMessages, slab);
    for (const { padded, oneWayMessages, slab, target, writtenBytes } of this.#large.take()) {
      // Written parts may still be in the former link, so their memory must not be released.
      to.putLarge(padded, oneWayMessages, writtenBytes > 0 ? null : slab, target);
    }
    this.#forget();
  }

  /** Drops everything, and returns the number of one-way messages that were dropped. */
  abandon(): number {
    const entries = [...this.#records.take(), ...this.#large.take()];
    this.#forget();
    return entries.reduce((sum, { oneWayMessages }) => sum + oneWayMessages, 0);
  }

  #forget(): void {
    this.#targets.clear();
    this.#taken = this.#put;
    this.#bytes = 0;
  }

  #pieceOf(large: Large): Piece {
    const { padded, writtenBytes } = large;
    const bodyBytes = padded.length - ROOM_BYTES;
    const pieceBytes = Math.min(FIXED.maxRecordBytes, bodyBytes - writtenBytes);
    large.writtenBytes += pieceBytes;
    this.#bytes -= pieceBytes;
    const isWhole = large.writtenBytes === bodyBytes;
    if (isWhole) this.#left(large);
    const slab = isWhole ? large.slab : null;
    if (pieceBytes === bodyBytes) return { type: FRAME.data, bytes: padded, isPadded: true, slab };
    const from = RECORD_HEAD_BYTES + writtenBytes;
    const bytes = padded.subarray(from, from + pieceBytes);
    return { type: isWhole ? FRAME.last : FRAME.part, bytes, isPadded: false, slab };
  }

  #left({ target }: Large): void {
    this.#large.shift();
    this.#bytes -= ENTRY_BYTES;
    if (target !== null) this.#targets.remove(target);
  }
}

function cost(padded: Buffer): number {
  return padded.length - ROOM_BYTES + ENTRY_BYTES;
}
