/**
 * The data messages for one peer, written directly into a record. Records leave at the end of the
 * turn, after control messages. The link gets no more data than a heartbeat can wait for.
 */

import { Slab } from '../../codec/slabs.ts';
import type { Writer } from '../../codec/writer.ts';
import { FIXED } from '../../limits.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../wire/framing/record.ts';
import { Backlog } from './backlog.ts';
import { LeavingSlabs } from './leaving-slabs.ts';

/** Copies below this size get new memory, or they would push large slabs out of their pool. */
const LEAST_POOLED_BYTES = 8_192;
const FULL_BYTES = RECORD_HEAD_BYTES + FIXED.maxRecordBytes;

export interface OutboxHost {
  /** The bytes not yet taken by the network. */
  queuedBytes(): number;
  /** Whether the written bytes have no reader left, so their memory is free. Default: false. */
  readonly hasLeft?: (() => boolean) | undefined;
  /** Calls `flush` at the end of the turn. */
  plan(): void;
  /** Writes a body with free bytes before it for the head of a record and after it for a tag. */
  write(type: number, padded: Buffer): void;
  /** Writes a part of a large message, which has no free bytes around it. */
  writePart(type: number, part: Buffer): void;
  /** The last write of a flush is over. A host may hold writes back until then. */
  written?(): void;
}

export interface OutboxLimits {
  readonly maxDataQueueBytes: number;
  readonly maxMessageBytes: number;
}

/** A getter in a message of a user tried to send a message, while the first one was written. */
export class ReentryError extends Error {
  constructor() {
    super('a getter in a message must not send messages itself');
  }
}

export class Outbox {
  readonly #host: OutboxHost;
  readonly #limits: OutboxLimits;
  readonly #writer: Writer;
  #isBegun = false;
  /** True between `open` and `close`. Code of the user may run here: a getter. */
  #isWriting = false;
  /** The length of the record before the current message. */
  #mark = 0;
  /** The length of the last message. */
  #lastBytes = 0;
  /** The letters in the open record: messages whose sender would not learn of their loss. */
  #oneWayMessages = 0;
  readonly #waiting = new Backlog();
  readonly #leaving: LeavingSlabs;
  /** Called at the end of a turn if `isBusy` has changed. */
  onBusy: ((isBusy: boolean) => void) | null = null;
  #isBusy = false;
  #wasReportedBusy = false;
  /** Called when the outbox is empty. */
  #emptied: (() => void)[] = [];

  constructor(host: OutboxHost, limits: OutboxLimits, writer: Writer) {
    this.#host = host;
    this.#limits = limits;
    this.#writer = writer;
    this.#leaving = new LeavingSlabs(host.hasLeft);
  }

  /** The bytes which wait here and in the link. */
  get queuedBytes(): number {
    const begun = this.#isBegun ? this.#writer.length : 0;
    return begun + this.#waiting.bytes + this.#host.queuedBytes();
  }

  get isEmpty(): boolean {
    return !this.#isBegun && this.#waiting.isEmpty;
  }

  /** Whether earlier records still wait. */
  get hasRest(): boolean {
    return !this.#waiting.isEmpty;
  }

  /** Whether there is nothing to write, no memory to release and no change to report. */
  get isIdle(): boolean {
    return this.isEmpty && !this.#isBusy && this.#leaving.isEmpty;
  }

  /** True above half of the queue limit, and then until an eighth is left. */
  get isBusy(): boolean {
    return this.#isBusy || this.queuedBytes >= this.#share(FIXED.busyShare);
  }

  /**
   * Returns the writer for one message. Null if the queue is full, unless the message is urgent.
   * End the message with `close` or `undo`.
   */
  open(isUrgent = false): Writer | null {
    if (this.#isWriting) throw new ReentryError();
    // A turn with many messages fills several records.
    if (this.#waiting.bytes >= this.#limits.maxDataQueueBytes && !isUrgent) return this.#refuse();
    if (!this.#isBegun) {
      const isFull = this.queuedBytes >= this.#limits.maxDataQueueBytes;
      if (isFull && !isUrgent) return this.#refuse();
      this.#begin();
      this.#host.plan();
    } else if (this.#writer.length + this.#lastBytes > FULL_BYTES) {
      // A message as long as the last one would not fit, and would have to move.
      this.#cut();
      this.#begin();
    }
    this.#mark = this.#writer.length;
    this.#isWriting = true;
    return this.#writer;
  }

  /**
   * Ends a message. Returns false if the message is too large; then it is not sent.
   *
   * `target` is the actor for which the order is kept. 0 is the node itself, whose messages keep
   * their order with all. Null: the order does not matter. `isOneWay`: the sender would not learn
   * of a loss, so lost letters are counted.
   */
  close(target: number | null = null, isOneWay = false): boolean {
    this.#isWriting = false;
    const oneWayMessages = isOneWay ? 1 : 0;
    const { length } = this.#writer;
    if (length - this.#mark > this.#limits.maxMessageBytes) {
      this.#writer.truncate(this.#mark);
      return false;
    }
    this.#lastBytes = length - this.#mark;
    if (length > FULL_BYTES || this.#waiting.isAhead(target))
      this.#divide(this.#lastBytes, oneWayMessages, target);
    else this.#oneWayMessages += oneWayMessages;
    return true;
  }

  /** Removes the current message from the record. */
  undo(): void {
    this.#isWriting = false;
    this.#writer.truncate(this.#mark);
  }

  /** Writes as much as the link may hold, up to `maxBytes`. With `isLast`, writes everything. */
  flush(isLast = false, maxBytes = Number.POSITIVE_INFINITY): void {
    this.#leaving.releaseIfLeft();
    this.#cut();
    let bytes = 0;
    while (bytes < maxBytes && (isLast || this.#host.queuedBytes() < FIXED.maxDataAheadBytes)) {
      const piece = this.#waiting.next();
      if (piece === null) break;
      bytes += piece.bytes.length;
      if (piece.isPadded) this.#host.write(piece.type, piece.bytes);
      else this.#host.writePart(piece.type, piece.bytes);
      if (piece.slab !== null) this.#leaving.add(piece.slab);
      // A link may be empty only in the middle of a message.
      else this.#leaving.releaseIfLeft();
    }
    this.#host.written?.();
    this.#leaving.releaseIfLeft();
    this.#weigh();
    this.#notifyIfEmpty();
  }

  /**
   * Calls `done` once, when every message now waiting was written or given up. If another link
   * takes over, its outbox decides.
   */
  whenEmpty(done: () => void): void {
    this.#emptied.push(done);
    this.#notifyIfEmpty();
  }

  #notifyIfEmpty(): void {
    if (this.#emptied.length === 0 || !this.isEmpty) return;
    const emptied = this.#emptied;
    this.#emptied = [];
    for (const done of emptied) done();
  }

  /** Moves every message not completely written to the link which replaces this one. */
  handOver(to: Outbox): void {
    this.#cut();
    this.#waiting.moveTo(to.#waiting);
    to.#emptied.push(...this.#emptied);
    this.#emptied = [];
    to.onBusy = this.onBusy;
    to.#isBusy = this.#isBusy;
    to.#wasReportedBusy = this.#wasReportedBusy;
    this.onBusy = null;
    this.#isBusy = false;
    if (!to.isIdle) to.#host.plan();
  }

  /** Drops everything after the end of the link, and returns the number of letters. */
  abandon(): number {
    this.#cut();
    const oneWayMessages = this.#waiting.abandon();
    this.#notifyIfEmpty();
    return oneWayMessages;
  }

  #share(share: number): number {
    return share * this.#limits.maxDataQueueBytes;
  }

  /** After a refusal the caller can wait for `onBusy(false)`. */
  #refuse(): null {
    if (!this.#isBusy) this.#host.plan();
    this.#isBusy = true;
    return null;
  }

  #weigh(): void {
    this.#isBusy = this.isBusy;
    this.#reportBusy();
    if (!this.#isBusy || this.queuedBytes > this.#share(FIXED.calmShare)) return;
    this.#isBusy = false;
    this.#reportBusy();
  }

  /** Called last, since the listener may send at once. */
  #reportBusy(): void {
    if (this.#wasReportedBusy === this.#isBusy) return;
    this.#wasReportedBusy = this.#isBusy;
    this.onBusy?.(this.#isBusy);
  }

  /** Takes the message out of the record with the earlier messages. */
  #divide(messageBytes: number, oneWayMessages: number, target: number | null): void {
    const isLarge = messageBytes > FIXED.maxRecordBytes;
    if (isLarge && 2 * messageBytes > this.#writer.slab.bytes.length) {
      // The message takes most of its slab, and stays there without a copy.
      if (this.#mark > RECORD_HEAD_BYTES) {
        const earlier = this.#writer.split(this.#mark, RECORD_HEAD_BYTES, TAG_BYTES);
        this.#waiting.putRecord(earlier, this.#oneWayMessages, null);
      }
      this.#isBegun = false;
      this.#oneWayMessages = 0;
      const whole = this.#writer.finish(TAG_BYTES);
      return this.#waiting.putLarge(whole, oneWayMessages, this.#writer.slab, target);
    }
    const padded = this.#writer.cutTail(this.#mark, RECORD_HEAD_BYTES, TAG_BYTES);
    this.#cut();
    if (isLarge || this.#waiting.isAhead(target)) {
      this.#waiting.putLarge(padded, oneWayMessages, null, target);
    } else {
      this.#begin();
      this.#writer.put(padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES));
      this.#oneWayMessages = oneWayMessages;
    }
  }

  #begin(): void {
    this.#writer.begin(RECORD_HEAD_BYTES);
    this.#isBegun = true;
  }

  #cut(): void {
    if (!this.#isBegun) return;
    this.#isBegun = false;
    const isEmpty = this.#writer.length === RECORD_HEAD_BYTES;
    if (isEmpty) this.#writer.truncate(0);
    else this.#putRecord();
    this.#oneWayMessages = 0;
  }

  #putRecord(): void {
    const writer = this.#writer;
    // A small record which waits behind a record should not hold a whole slab in memory.
    if (writer.isWasteful && this.#waiting.hasRecords) {
      const bytes = writer.length + TAG_BYTES;
      const slab = bytes >= LEAST_POOLED_BYTES ? Slab.take(bytes) : null;
      this.#waiting.putRecord(writer.finishCopy(TAG_BYTES, slab), this.#oneWayMessages, slab);
    } else this.#waiting.putRecord(writer.finish(TAG_BYTES), this.#oneWayMessages, writer.slab);
  }
}
