/**
 * Signed records: the body, then HMAC-SHA256(key, u64 seq + u32 length + u8 type + body). The
 * sequence number is not sent, so a lost, repeated or moved record fails its check.
 */
import type { Hmac } from 'node:crypto';
import { HEADER_BYTES, writeHeader } from './frame.ts';
import { nextKey } from './keys.ts';
import { beginMac, MAC_BYTES, verifiesMac, writeMac } from './mac.ts';

export const TAG_BYTES = MAC_BYTES;

const SEQUENCE_BYTES = 8;
const PREFIX_BYTES = SEQUENCE_BYTES + HEADER_BYTES;

/** Bytes to leave free before a body for `sealInPlace`. */
export const RECORD_HEAD_BYTES = PREFIX_BYTES;

export class Sealer {
  #key: Uint8Array | null;
  #sealed = 0;

  /** Without a key, records have no tag. */
  constructor(key: Uint8Array | null) {
    this.#key = key;
  }

  /** The number of records since the last change of the key. */
  get sealed(): number {
    return this.#sealed;
  }

  /** Returns the whole frame, with its tag. */
  seal(type: number, body: Uint8Array): Uint8Array {
    const padded = Buffer.allocUnsafe(PREFIX_BYTES + body.length + TAG_BYTES);
    padded.set(body, PREFIX_BYTES);
    return this.sealInPlace(type, padded);
  }

  /**
   * Signs a body that has `RECORD_HEAD_BYTES` free before it and `TAG_BYTES` after it, and returns
   * the frame. The sequence number is written before the frame, so the signed bytes are contiguous.
   */
  sealInPlace(type: number, padded: Buffer): Uint8Array {
    const end = padded.length - TAG_BYTES;
    const bodyBytes = end - PREFIX_BYTES;
    if (!this.#key) {
      writeHeader(padded, SEQUENCE_BYTES, bodyBytes, type);
      return padded.subarray(SEQUENCE_BYTES, end);
    }
    writeSequence(padded, this.#sealed);
    writeHeader(padded, SEQUENCE_BYTES, bodyBytes + TAG_BYTES, type);
    writeMac(beginMac(this.#key).update(padded.subarray(0, end)), padded, end);
    this.#sealed += 1;
    return padded.subarray(SEQUENCE_BYTES);
  }

  /** Signs an unpadded body without copying it. Returns the pieces of the frame. */
  sealApart(type: number, body: Uint8Array): readonly Uint8Array[] {
    const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
    const head = prefix.subarray(SEQUENCE_BYTES);
    if (!this.#key) {
      writeHeader(head, 0, body.length, type);
      return [head, body];
    }
    writeSequence(prefix, this.#sealed);
    writeHeader(head, 0, body.length + TAG_BYTES, type);
    const tag = Buffer.allocUnsafe(TAG_BYTES);
    writeMac(beginMac(this.#key).update(prefix).update(body), tag, 0);
    this.#sealed += 1;
    return [head, body, tag];
  }

  ratchet(): void {
    this.#key &&= nextKey(this.#key);
    this.#sealed = 0;
  }
}

export class Opener {
  #key: Uint8Array | null;
  readonly #prefix = Buffer.alloc(PREFIX_BYTES);
  #opened = 0;
  #isBroken = false;
  #begun: Hmac | null = null;

  constructor(key: Uint8Array | null) {
    this.#key = key;
  }

  get tagBytes(): number {
    return this.#key ? TAG_BYTES : 0;
  }

  /**
   * Begins a record whose first bytes go to `add`. `open` gets the rest, and verifies the whole.
   */
  begin(type: number, length: number): void {
    this.#begun = this.#key && this.#beginMac(this.#key, type, length);
  }

  add(piece: Uint8Array): void {
    this.#begun?.update(piece);
  }

  /** Returns the verified body. After the first invalid record the result is always null. */
  open(type: number, bodyAndTag: Uint8Array): Uint8Array | null {
    if (!this.#key) return bodyAndTag;
    if (this.#isBroken) return null;
    const hmac = this.#begun ?? this.#beginMac(this.#key, type, bodyAndTag.length);
    this.#begun = null;
    const body = bodyAndTag.subarray(0, -TAG_BYTES);
    this.#isBroken = !verifiesMac(hmac.update(body), bodyAndTag.subarray(-TAG_BYTES));
    this.#opened += 1;
    return this.#isBroken ? null : body;
  }

  #beginMac(key: Uint8Array, type: number, length: number): Hmac {
    writeSequence(this.#prefix, this.#opened);
    writeHeader(this.#prefix, SEQUENCE_BYTES, length, type);
    return beginMac(key).update(this.#prefix);
  }

  ratchet(): void {
    this.#key &&= nextKey(this.#key);
    this.#opened = 0;
  }
}

/** Writes a big-endian u64. Keys are replaced long before the number exceeds the safe integers. */
function writeSequence(into: Uint8Array, sequence: number): void {
  const high = Math.floor(sequence / 2 ** 32);
  for (let i = 0; i < 4; i += 1) {
    into[i] = high >>> (24 - 8 * i);
    into[4 + i] = sequence >>> (24 - 8 * i);
  }
}
