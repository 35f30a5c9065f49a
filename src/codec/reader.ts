/**
 * Decodes untrusted MessagePack in one pass. It validates while it builds values, so all arrays and
 * maps of a record share one limit, which bounds the memory used before an error is found.
 */
import { FIXED } from '../limits.ts';
import type { Bytes } from '../ports.ts';
import { applyClasses, MARK_HEAD } from './buffer-mark.ts';
import { copyOf } from './byte-strings.ts';
import { lengthOf } from './bytes.ts';
import { Collections } from './collections.ts';
import { EXT, type Foreign } from './foreign.ts';
import { MalformedError } from './malformed.ts';
import { maxObjectsIn } from './message-size.ts';
import { forceDictionaryMode, isNumbered } from './numbered-keys.ts';
import { errorOf, storedErrorOf, wideInteger } from './special.ts';
import { temporalOf, UnsupportedValueError } from './temporal-parts.ts';
import { checkKey, keyAt, textAt } from './texts.ts';

const NOTHING = Buffer.alloc(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
const NO_PIECES: readonly Uint8Array[] = [];

type Mutable = Record<string, unknown>;

export class Reader {
  readonly #foreign: Foreign | null;
  readonly #collections: Collections;
  #bytes: Buffer = NOTHING;
  #view: DataView = NO_VIEW;
  #at = 0;
  #end = 0;
  /** The pieces of a record that is not contiguous, and how many of them have been begun. */
  #pieces: readonly Uint8Array[] = NO_PIECES;
  #begun = 0;
  /** The number of bytes in the pieces after `#bytes`. */
  #restBytes = 0;
  /** The number of values still allowed. A list or a map claims all its values at its start. */
  #left = 0;
  /** The objects still allowed, and the errors and references among them. */
  #objectsLeft = 0;
  #costlyLeft = 0;
  #isStored = false;
  /** The byte strings of the current value, which a mark may turn into `Buffer`s. */
  #byteStrings: Uint8Array[] | null = null;
  /** Thrown at the end of the current value, so that the next message can still be read. */
  #unsupported: UnsupportedValueError | null = null;

  /**
   * With `foreign` null, the reader accepts only plain values and `undefined`. `now` returns
   * milliseconds, as `Clock.now`: the reader refuses sets and maps which take too long.
   */
  constructor(foreign: Foreign | null, now: () => number) {
    this.#foreign = foreign;
    this.#collections = new Collections(now);
  }

  /**
   * Begins to read a record. Decoded values are copies, with one exception. If `bytes` is a list of
   * pieces, a piece is returned without a copy when it is exactly one byte string, spans its whole
   * `ArrayBuffer`, and is not a `Buffer`.
   */
  begin(bytes: Bytes, maxValues: number = FIXED.maxDecodeNodes): void {
    this.#restBytes = 0;
    this.#pieces = NO_PIECES;
    if (bytes instanceof Uint8Array) this.#read(bytes);
    else {
      this.#pieces = bytes;
      this.#begun = 0;
      this.#restBytes = lengthOf(bytes);
      this.#read(this.#next());
    }
    this.#allow(maxValues, maxValues, maxValues);
    this.#isStored = false;
    this.#byteStrings = null;
    this.#unsupported = null;
    this.#collections.begin();
  }

  /** Like `begin`, for data messages, whose limits are those of `Writer.message`. */
  beginMessages(bytes: Bytes): void {
    this.begin(bytes);
    const length = this.unreadBytes();
    // A record with several messages is too short to reach the limit of objects.
    this.#allow(length + 1, maxObjectsIn(length), FIXED.maxCostlyObjects);
  }

  #allow(values: number, objects: number, costly: number): void {
    this.#left = values;
    this.#objectsLeft = objects;
    this.#costlyLeft = costly;
  }

  /**
   * Like `begin`, for stored bytes, which may hold any number of values, and errors with fields.
   */
  beginStored(bytes: Uint8Array): void {
    this.begin(bytes);
    // Each value takes at least one byte.
    const values = bytes.length + 1;
    this.#allow(values, values, values);
    this.#isStored = true;
  }

  #read(piece: Uint8Array): void {
    this.#bytes = Buffer.isBuffer(piece)
      ? piece
      : Buffer.from(piece.buffer, piece.byteOffset, piece.length);
    this.#view = new DataView(piece.buffer, piece.byteOffset, piece.length);
    this.#at = 0;
    this.#end = piece.length;
  }

  get isAtEnd(): boolean {
    return this.unreadBytes() === 0;
  }

  unreadBytes(): number {
    return this.#end - this.#at + this.#restBytes;
  }

  /** Takes the next piece, after all bytes of the last one. */
  #next(): Uint8Array {
    const piece = this.#pieces[this.#begun] ?? NOTHING;
    this.#begun += 1;
    this.#restBytes -= piece.length;
    // Drop the pieces, since the reader is long-lived and would keep them in memory.
    if (this.#restBytes === 0) this.#pieces = NO_PIECES;
    return piece;
  }

  /** Concatenates the remaining pieces, for a value that spans several of them. */
  #join(): void {
    const rest = this.#pieces.slice(this.#begun);
    this.#read(Buffer.concat([this.#bytes.subarray(this.#at), ...rest]));
    this.#pieces = NO_PIECES;
    this.#restBytes = 0;
  }

  /** Reads a non-negative integer. */
  number(): number {
    // Most numbers take one byte.
    const token = this.#at < this.#end ? (this.#bytes[this.#at] ?? 0) : 0x80;
    if (token < 0x80) {
      this.#claim(1);
      this.#at += 1;
      return token;
    }
    const value = this.value();
    if (typeof value !== 'number' || value < 0 || !Number.isSafeInteger(value)) {
      throw new MalformedError('a code or number in a message is not a non-negative integer');
    }
    return value;
  }

  /** Reads a value and its mark. `classes` replaces the mark of bytes that lack it. */
  value(classes?: string): unknown {
    this.#claim(1);
    const value = this.#value(0);
    if (this.#byteStrings === null) return value;
    applyClasses(this.#byteStrings, classes ?? this.#mark());
    this.#endValue();
    return value;
  }

  /** Reads all remaining values, which share one mark at their end. */
  values(): unknown[] {
    const values: unknown[] = [];
    while (!this.isAtEnd) {
      this.#claim(1);
      values.push(this.#value(0));
      if (this.#byteStrings !== null) applyClasses(this.#byteStrings, this.#mark());
    }
    this.#endValue();
    return values;
  }

  #endValue(): void {
    const unsupported = this.#unsupported;
    this.#byteStrings = null;
    this.#unsupported = null;
    if (unsupported) throw unsupported;
  }

  /** Reads the classes in a mark, if one follows. */
  #mark(): string {
    if (this.unreadBytes() <= MARK_HEAD.length) return '';
    const from = this.#skip(MARK_HEAD.length);
    if (MARK_HEAD.some((byte, at) => this.#bytes[from + at] !== byte)) {
      this.#at = from;
      return '';
    }
    const classes = this.#value(0);
    if (typeof classes !== 'string') throw new MalformedError('a mark of Buffers is invalid');
    return classes;
  }

  #value(depth: number): unknown {
    const token = this.#byte();
    if (token < 0x80) return token;
    if (token >= 0xe0) return token - 0x1_00;
    if (token >= 0xa0) return token < 0xc0 ? this.#text(token & 0x1f) : this.#marked(token, depth);
    return token < 0x90 ? this.#map(token & 0x0f, depth) : this.#list(token & 0x0f, depth);
  }

  #marked(token: number, depth: number): unknown {
    switch (token) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
        return this.#binary(this.#uint(1));
      case 0xc5:
        return this.#binary(this.#uint(2));
      case 0xc6:
        return this.#binary(this.#uint(4));
      case 0xca:
        return this.#wide(token, 4);
      case 0xcb:
        return this.#wide(token, 8);
      case 0xcc:
        return this.#uint(1);
      case 0xcd:
        return this.#uint(2);
      case 0xce:
        return this.#uint(4);
      case 0xcf:
        return this.#wide(token, 8);
      case 0xd0:
        return (this.#uint(1) << 24) >> 24;
      case 0xd1:
        return (this.#uint(2) << 16) >> 16;
      case 0xd2:
        return this.#uint(4) | 0;
      case 0xd3:
        return this.#wide(token, 8);
      case 0xd9:
        return this.#text(this.#uint(1));
      case 0xda:
        return this.#text(this.#uint(2));
      case 0xdb:
        return this.#text(this.#uint(4));
      case 0xdc:
        return this.#list(this.#uint(2), depth);
      case 0xdd:
        return this.#list(this.#uint(4), depth);
      case 0xde:
        return this.#map(this.#uint(2), depth);
      case 0xdf:
        return this.#map(this.#uint(4), depth);
      case 0xc7:
        return this.#extension(this.#uint(1), depth);
      case 0xc9:
        return this.#extension(this.#uint(4), depth);
      case 0xd4:
        return this.#extension(1, depth);
      default:
        throw new MalformedError('a value has an unsupported MessagePack type');
    }
  }

  #wide(token: number, length: number): number | bigint {
    const from = this.#skip(length);
    if (token === 0xcb) return this.#view.getFloat64(from);
    if (token === 0xca) return this.#view.getFloat32(from);
    return token === 0xcf ? this.#view.getBigUint64(from) : this.#view.getBigInt64(from);
  }

  #list(length: number, depth: number): readonly unknown[] {
    this.#enter(length, depth);
    const list: unknown[] = new Array(length);
    for (let i = 0; i < length; i += 1) list[i] = this.#value(depth + 1);
    return list;
  }

  #map(length: number, depth: number): Mutable {
    this.#enter(2 * length, depth);
    const record: Mutable = {};
    let isDictionary = false;
    for (let i = 0; i < length; i += 1) {
      const key = this.#key(depth);
      if (!isDictionary && isNumbered(key)) {
        isDictionary = true;
        forceDictionaryMode(record);
      }
      record[key] = this.#value(depth + 1);
    }
    return record;
  }

  /** Each value takes at least one byte, so a claimed length cannot exceed the remaining bytes. */
  #enter(values: number, depth: number): void {
    if (values > this.unreadBytes())
      throw new MalformedError('a declared length exceeds the remaining bytes');
    if (depth >= FIXED.maxDecodeDepth) throw new MalformedError('too deep');
    this.#claim(values);
    this.#claimObject();
  }

  #claimObject(): void {
    this.#objectsLeft -= 1;
    if (this.#objectsLeft < 0 || this.#costlyLeft < 0) throw new MalformedError('too many objects');
  }

  #claim(values: number): void {
    this.#left -= values;
    if (this.#left < 0) throw new MalformedError('too many values');
  }

  #key(depth: number): string {
    const token = this.#byte();
    if (token >= 0xa0 && token < 0xc0) return this.#shortKey(token & 0x1f);
    const lengthBytes = token === 0xd9 ? 1 : token === 0xda ? 2 : token === 0xdb ? 4 : 0;
    if (lengthBytes === 0) return this.#brokenKey(token, depth);
    return checkKey(this.#text(this.#uint(lengthBytes)));
  }

  #brokenKey(token: number, depth: number): string {
    const key = token === 0xc9 ? this.#marked(token, depth) : null;
    if (typeof key === 'string') return checkKey(key);
    throw new MalformedError('a key is not a string');
  }

  #shortKey(length: number): string {
    const from = this.#skip(length);
    return keyAt(this.#bytes, this.#view, from, length);
  }

  #text(length: number): string {
    const from = this.#skip(length);
    return textAt(this.#bytes, this.#view, from, length);
  }

  #binary(length: number): Uint8Array {
    this.#claimObject();
    const next = this.#at === this.#end ? this.#pieces[this.#begun] : undefined;
    const isWhole = next?.length === length && next.buffer.byteLength === length;
    const from = isWhole && !Buffer.isBuffer(next) ? null : this.#skip(length);
    const bytes = from === null ? this.#next() : copyOf(this.#bytes, from, length);
    this.#byteStrings ??= [];
    this.#byteStrings.push(bytes);
    return bytes;
  }

  #extension(length: number, depth: number): unknown {
    const code = this.#byte();
    const behind = this.unreadBytes() - length;
    if (behind < 0) throw new MalformedError('a declared length exceeds the remaining bytes');
    const value = this.#extended(code, length, behind, depth);
    if (this.unreadBytes() !== behind)
      throw new MalformedError('a MessagePack extension does not have its declared length');
    return value;
  }

  /** `behind` is the number of bytes after the extension. */
  #extended(code: number, length: number, behind: number, depth: number): unknown {
    if (code === EXT.undefined) {
      this.#skip(1);
      return undefined;
    }
    if (this.#foreign === null)
      throw new MalformedError('a value has an unsupported MessagePack extension');
    if (code === EXT.error || code === EXT.foreign) this.#costlyLeft -= 1;
    if (code !== EXT.brokenText) this.#claimObject();
    switch (code) {
      case EXT.noDate:
        this.#skip(1);
        return new Date(Number.NaN);
      case EXT.timestamp:
        return this.#timestamp(length);
      case EXT.bigint:
        return wideInteger(this.#parts(behind, depth)[0]);
      case EXT.brokenText: {
        const from = this.#skip(length);
        return this.#bytes.toString('utf16le', from, from + length);
      }
      case EXT.map:
        return this.#collections.map(this.#parts(behind, depth));
      case EXT.set:
        return this.#collections.set(this.#parts(behind, depth));
      case EXT.error:
        return (this.#isStored ? storedErrorOf : errorOf)(this.#parts(behind, depth));
      case EXT.temporal:
        return this.#temporal(this.#parts(behind, depth));
      case EXT.foreign: {
        const value = this.#foreign.fromParts(this.#parts(behind, depth));
        if (value === undefined) throw new MalformedError('a reference is invalid');
        return value;
      }
      default:
        throw new MalformedError('a value has an unsupported MessagePack extension');
    }
  }

  #parts(behind: number, depth: number): unknown[] {
    if (depth >= FIXED.maxDecodeDepth) throw new MalformedError('too deep');
    const parts: unknown[] = [];
    while (this.unreadBytes() > behind) {
      this.#claim(1);
      parts.push(this.#value(depth + 1));
    }
    return parts;
  }

  #temporal(parts: readonly unknown[]): unknown {
    if (this.#unsupported) return undefined;
    const value = temporalOf(parts);
    if (!(value instanceof UnsupportedValueError)) return value;
    this.#unsupported = value;
    // This sends `value` to `#endValue`, without another check for plain values.
    this.#byteStrings ??= [];
    return undefined;
  }

  #timestamp(length: number): Date {
    if (length !== 12) throw new MalformedError('a value has an unsupported MessagePack extension');
    const at = this.#skip(12);
    const nanoseconds = this.#bytes.readUInt32BE(at);
    const seconds = Number(this.#bytes.readBigInt64BE(at + 4));
    return new Date(seconds * 1_000 + Math.floor(nanoseconds / 1_000_000));
  }

  #byte(): number {
    while (this.#at >= this.#end) {
      if (this.#restBytes === 0) throw new MalformedError('a value is cut off');
      this.#read(this.#next());
    }
    const byte = this.#bytes[this.#at] ?? 0;
    this.#at += 1;
    return byte;
  }

  /** Skips the next `length` bytes, and returns their offset. */
  #skip(length: number): number {
    if (this.#at + length > this.#end && this.#restBytes > 0) this.#join();
    const from = this.#at;
    if (from + length > this.#end)
      throw new MalformedError('a declared length exceeds the remaining bytes');
    this.#at = from + length;
    return from;
  }

  #uint(lengthBytes: number): number {
    const from = this.#skip(lengthBytes);
    if (lengthBytes === 1) return this.#view.getUint8(from);
    return lengthBytes === 2 ? this.#view.getUint16(from) : this.#view.getUint32(from);
  }
}
