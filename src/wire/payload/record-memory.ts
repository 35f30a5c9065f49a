/** The memory into which a writer puts its messages, record after record. */
import { Slab } from './slabs.ts';

/** The size of a slab doubles from the first to the last size as slabs are used up. */
const FIRST_SLAB_BYTES = 4_096;
/** Room for a full record, and for a small message that does not fit into it any more. */
const MAX_SLAB_BYTES = 73_728;
/** The writer drops a larger slab, made for one large message. */
const MAX_KEPT_SLAB_BYTES = 262_144;
/** From this size up to `GOOD_SHARE` of the largest slab, a record gets a slab of its size. */
const FITTED_BYTES = 32_768;
/** A record that takes less of its slab wastes memory while it waits. */
const GOOD_SHARE = 0.75;

const NOTHING = Slab.take(0);

export class RecordMemory {
  protected bytes: Buffer = NOTHING.bytes;
  protected view: DataView = NOTHING.view;
  /** The start of the current record. */
  protected start = 0;
  protected at = 0;
  #slab = NOTHING;
  /** The length of the last records: the next one is mostly as long. */
  #usualBytes = 0;

  /** The bytes of the current record so far. */
  get length(): number {
    return this.at - this.start;
  }

  /** The memory in which the current record lies, and after `finish` the last one. */
  get slab(): Slab {
    return this.#slab;
  }

  /** Whether the current record takes little of its slab. */
  get isWasteful(): boolean {
    return this.length < GOOD_SHARE * this.bytes.length;
  }

  /** Begins a record with `reservedBytes` free at its start. */
  begin(reservedBytes: number): void {
    if (!this.#slab.isShared) this.at = 0;
    this.start = this.at;
    const { length } = this.bytes;
    const usual = this.#usualBytes;
    // A long record would outgrow its slab later, and move.
    const isUsedUp = this.at > 0 && this.at + usual > length;
    const isFitted = usual >= FITTED_BYTES && usual < GOOD_SHARE * MAX_SLAB_BYTES;
    const isTooLarge = isFitted ? usual < GOOD_SHARE * length : length > MAX_KEPT_SLAB_BYTES;
    if (isUsedUp || isTooLarge) this.#move(0, isFitted ? usual + (usual >> 4) : this.#nextBytes);
    this.ensure(reservedBytes);
    this.at += reservedBytes;
  }

  /** Returns the record with `reservedBytes` free at its end, valid until `slab` is released. */
  finish(reservedBytes: number): Buffer {
    this.ensure(reservedBytes);
    this.at += reservedBytes;
    const record = this.bytes.subarray(this.start, this.at);
    this.#usualBytes = Math.max(record.length, this.#usualBytes >> 1);
    this.start = this.at;
    this.#slab.hold();
    return record;
  }

  /** The same as a copy: at the start of `into`, or else in memory of its own. */
  finishCopy(reservedBytes: number, into: Slab | null = null): Buffer {
    const length = this.length + reservedBytes;
    const record = into?.bytes.subarray(0, length) ?? Buffer.allocUnsafeSlow(length);
    this.bytes.copy(record, 0, this.start, this.at);
    this.#usualBytes = Math.max(record.length, this.#usualBytes >> 1);
    this.truncate(0);
    return record;
  }

  /** Returns a copy of the bytes before this length. The rest stays in its place as a record. */
  split(length: number, before: number, after: number): Buffer {
    const record = this.#copy(0, length, 0, after);
    this.start += length - before;
    return record;
  }

  /** Removes the bytes of the record after this length. */
  truncate(length: number): void {
    this.at = this.start + length;
  }

  /** Removes the bytes after this length, and returns a copy with free bytes around it. */
  takeBack(length: number, before: number, after: number): Buffer {
    const taken = this.#copy(length, this.length, before, after);
    this.truncate(length);
    return taken;
  }

  put(bytes: Uint8Array): void {
    this.ensure(bytes.length);
    this.bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  /** Makes room for `bytes` more. A record which outgrows its slab moves to a larger one. */
  protected ensure(bytes: number): void {
    if (this.at + bytes <= this.bytes.length) return;
    const { length } = this;
    // With a reserve, so the end of the record does not make the whole record move again.
    this.#move(length, Math.max(this.#nextBytes, 2 * length + bytes + FIRST_SLAB_BYTES));
  }

  get #nextBytes(): number {
    return Math.min(Math.max(2 * this.bytes.length, FIRST_SLAB_BYTES), MAX_SLAB_BYTES);
  }

  /** Goes on in another slab, with the first `length` bytes of the current record. */
  #move(length: number, slabBytes: number): void {
    const slab = Slab.take(slabBytes);
    this.bytes.copy(slab.bytes, 0, this.start, this.start + length);
    if (this.#slab !== NOTHING) this.#slab.release();
    this.#slab = slab;
    this.bytes = slab.bytes;
    this.view = slab.view;
    this.start = 0;
    this.at = length;
  }

  #copy(from: number, to: number, before: number, after: number): Buffer {
    const copy = Buffer.allocUnsafeSlow(before + to - from + after);
    this.bytes.copy(copy, before, this.start + from, this.start + to);
    return copy;
  }
}
