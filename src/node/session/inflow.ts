import { FIXED } from '../../limits.ts';
import type { Bytes } from '../../ports.ts';
import { FRAME } from '../../wire/framing/frame.ts';
import { Gathering } from '../../wire/framing/gathering.ts';
import { unfilledBytes } from '../../wire/payload/byte-strings.ts';

/** In MessagePack, this byte and a u32 length stand before a byte string of 64 KiB or more. */
const LONG_BYTE_STRING = 0xc6;
const LONG_HEAD_BYTES = 5;
/** The start of a message, in which a long byte string is looked for. */
const SEARCHED_BYTES = 1_024;
const NOTHING = new Uint8Array(0);

/**
 * Reads messages from data frames. A message larger than one record comes in parts. If it begins
 * with a long byte string, these bytes go straight into the array that the receiver gets.
 */
export class Inflow {
  readonly #maxBytes: number;
  /** The parts so far, without the long byte string. */
  readonly #around = new Gathering();
  #long: Uint8Array = NOTHING;
  #longAt = 0;
  #filledBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Takes a frame `data`, `part` or `last`. Gives each complete body to `read`, which must copy the
   * bytes that it keeps. Returns null, the fault of the frame, or the result of `read`.
   */
  take<TFault>(
    type: number,
    body: Uint8Array,
    read: (whole: Bytes) => TFault | null,
  ): TFault | 'too_large' | 'too_small' | null {
    if (type === FRAME.data) return read(body);
    // All parts except the last fill a record. Otherwise empty parts could pile up.
    if (type === FRAME.part && body.length < FIXED.maxRecordBytes) return 'too_small';
    const bytes = this.#around.length + this.#filledBytes;
    const isTooLarge = bytes + body.length > this.#maxBytes;
    // Five bytes in a frame `last` must not reserve the memory of a whole message.
    const isFirst = bytes === 0 && type === FRAME.part;
    if (!isTooLarge) this.#add(isFirst ? this.#begin(body) : body);
    if (!isTooLarge && type === FRAME.part) return null;
    try {
      return isTooLarge ? 'too_large' : read(this.#pieces());
    } finally {
      this.#around.clear();
      this.#long = NOTHING;
      this.#longAt = 0;
      this.#filledBytes = 0;
    }
  }

  /**
   * Guesses the place of a long byte string, and returns the part from there on. A wrong guess only
   * costs a copy, since the reader takes a message that is cut anywhere.
   */
  #begin(part: Uint8Array): Uint8Array {
    const start = Buffer.from(part.buffer, part.byteOffset, Math.min(part.length, SEARCHED_BYTES));
    for (let at = LONG_HEAD_BYTES; at <= start.length; at += 1) {
      if (start[at - LONG_HEAD_BYTES] !== LONG_BYTE_STRING) continue;
      const length = start.readUInt32BE(at - 4);
      if (length < FIXED.maxRecordBytes || at + length > this.#maxBytes) continue;
      this.#around.add(part.subarray(0, at), this.#maxBytes);
      this.#long = unfilledBytes(length);
      this.#longAt = at;
      return part.subarray(at);
    }
    return part;
  }

  #add(bytes: Uint8Array): void {
    const forLong = Math.min(bytes.length, this.#long.length - this.#filledBytes);
    this.#long.set(bytes.subarray(0, forLong), this.#filledBytes);
    this.#filledBytes += forLong;
    this.#around.add(bytes.subarray(forLong), this.#maxBytes);
  }

  #pieces(): Bytes {
    const around = this.#around.bytes;
    if (this.#long === NOTHING) return around;
    // The unfilled end holds old bytes of this process.
    const long = this.#long.subarray(0, this.#filledBytes);
    return [around.subarray(0, this.#longAt), long, around.subarray(this.#longAt)];
  }
}
