/** Buffer management for the encoder, which writes consecutive records into slabs of memory. */
import { Slab } from './slabs.ts';

/** Slab sizes double from this size up to `MAX_SLAB_BYTES` as slabs fill up. */
const FIRST_SLAB_BYTES = 4_096;
/** Room for a full record plus the small message that overflows it. */
const MAX_SLAB_BYTES = 73_728;
/** A larger slab was allocated for one large message, and is not reused. */
const MAX_KEPT_SLAB_BYTES = 262_144;
/** Records from this size up to `GOOD_SHARE` of `MAX_SLAB_BYTES` get a slab sized to fit. */
const FITTED_BYTES = 32_768;
/** A record that fills less than this share of its slab wastes memory while it is queued. */
const GOOD_SHARE = 0.75;

const NOTHING = Slab.take(0);

export class RecordMemory {
  protected bytes: Buffer = NOTHING.bytes;
  protected view: DataView = NOTHING.view;
  /** Offset of the current record in the slab. */
  protected start = 0;
  protected at = 0;
  #slab = NOTHING;
  /** Decaying maximum of recent record lengths, used to predict the length of the next record. */
  #usualBytes = 0;

  /** The bytes of the current record so far. */
  get length(): number {
    return this.at - this.start;
  }

  /** The slab that holds the current record or, after `finish`, the record just finished. */
  get slab(): Slab {
    return this.#slab;
  }

  /** Whether the current record fills less than `GOOD_SHARE` of its slab. */
  get isWasteful(): boolean {
    return this.length < GOOD_SHARE * this.bytes.length;
  }

  /** Begins a record with `reservedBytes` free at its start. */
  begin(reservedBytes: number): void {
    if (!this.#slab.isShared) this.at = 0;
    this.start = this.at;
    const { length } = this.bytes;
    const usual = this.#usualBytes;
    // Switch slabs now if a record of the usual length would not fit, to avoid copying it later.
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

  /** Returns the current record without finishing it. The bytes are valid until the next write. */
  peek(): Uint8Array {
    return new Uint8Array(this.view.buffer, this.start, this.length);
  }

  /** Like `finish`, but copies the record to the start of `into`, or to a new buffer. */
  finishCopy(reservedBytes: number, into: Slab | null = null): Buffer {
    const length = this.length + reservedBytes;
    const record = into?.bytes.subarray(0, length) ?? Buffer.allocUnsafeSlow(length);
    this.bytes.copy(record, 0, this.start, this.at);
    this.#usualBytes = Math.max(record.length, this.#usualBytes >> 1);
    this.truncate(0);
    return record;
  }

  /**
   * Returns a copy of the first `length` bytes, followed by `after` free bytes. The rest stays in
   * the slab as the current record, with `before` bytes reserved at its start.
   */
  split(length: number, before: number, after: number): Buffer {
    const record = this.#copy(0, length, 0, after);
    this.start += length - before;
    return record;
  }

  /** Shortens the current record to `length` bytes. */
  truncate(length: number): void {
    this.at = this.start + length;
  }

  /**
   * Cuts the record at `length` and returns a copy of the tail, with free bytes before and after.
   */
  cutTail(length: number, before: number, after: number): Buffer {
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
    // Allocate extra room, so that finishing the record does not move all of it again.
    this.#move(length, Math.max(this.#nextBytes, 2 * length + bytes + FIRST_SLAB_BYTES));
  }

  get #nextBytes(): number {
    return Math.min(Math.max(2 * this.bytes.length, FIRST_SLAB_BYTES), MAX_SLAB_BYTES);
  }

  /** Switches to a new slab, and copies the first `length` bytes of the current record into it. */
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
