/**
 * HMAC-SHA256 (RFC 2104), made of its two hashes. For a short message the HMAC object of Node.js
 * takes twice as long as both hashes, and nearly all messages are short.
 */
import { createHash, createHmac, type Hmac, hash } from 'node:crypto';

export const MAC_BYTES = 32;

const BLOCK_BYTES = 64;
const NOTHING = new Uint8Array(0);
/** Longer messages are not copied. The HMAC object is faster for them. */
const MAX_SHORT_BYTES = 8_192;

/** Buffers for the two hashed texts, shared by all keys: each calculation is synchronous. */
const inner = Buffer.alloc(BLOCK_BYTES + MAX_SHORT_BYTES);
const outer = Buffer.alloc(BLOCK_BYTES + MAC_BYTES);
/** The starts of `inner` by their length. A new view takes as long as a short hash. */
const starts = new Array<Buffer | undefined>(512);

/** A message in parts. The last part ends with the `MAC_BYTES` of the code. */
type Coded = readonly Uint8Array[];

export class MacKey {
  readonly #key: Uint8Array;
  readonly #innerPad: Uint8Array;
  readonly #outerPad: Uint8Array;

  constructor(key: Uint8Array) {
    this.#key = key;
    const short = key.length > BLOCK_BYTES ? createHash('sha256').update(key).digest() : key;
    this.#innerPad = padded(short, 0x36);
    this.#outerPad = padded(short, 0x5c);
  }

  /** Writes the code into its place. */
  sign(parts: Coded): void {
    const last = parts.at(-1) ?? NOTHING;
    writeCode(last, last.length - MAC_BYTES, this.#code(parts));
  }

  /** Begins the code of a message whose parts are not all there yet. */
  begin(): Hmac {
    return createHmac('sha256', this.#key);
  }

  /**
   * Looks at all bytes of the code, so the time does not reveal which byte is wrong. `begun` has
   * the start of the message.
   */
  verifies(parts: Coded, begun: Hmac | null = null): boolean {
    const last = parts.at(-1) ?? NOTHING;
    const at = last.length - MAC_BYTES;
    if (at < 0) return false;
    const code = begun ? finish(begun, parts) : this.#code(parts);
    let difference = 0;
    for (let i = 0; i < MAC_BYTES; i += 1) difference |= code.charCodeAt(i) ^ (last[at + i] ?? 0);
    return difference === 0;
  }

  #code(parts: Coded): string {
    let end = BLOCK_BYTES;
    for (const part of parts) {
      if (end + part.length > inner.length) return finish(this.begin(), parts);
      inner.set(part, end);
      end += part.length;
    }
    inner.set(this.#innerPad);
    outer.set(this.#outerPad);
    writeCode(outer, BLOCK_BYTES, hash('sha256', startOfInner(end - MAC_BYTES), 'binary'));
    return hash('sha256', outer, 'binary');
  }
}

function finish(hmac: Hmac, parts: Coded): string {
  for (const [at, part] of parts.entries()) {
    hmac.update(at < parts.length - 1 ? part : part.subarray(0, -MAC_BYTES));
  }
  return hmac.digest('binary');
}

/** The code of all parts, joined to one message. */
export function mac(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const code = new Uint8Array(MAC_BYTES);
  new MacKey(key).sign([...parts, code]);
  return code;
}

function startOfInner(length: number): Buffer {
  const start = starts[length] ?? inner.subarray(0, length);
  if (length < starts.length) starts[length] = start;
  return start;
}

/**
 * A code comes as a text with one byte per character: making a Buffer takes longer than the hash. A
 * loop copies it faster than a call of the system does.
 */
function writeCode(into: Uint8Array, at: number, code: string): void {
  for (let i = 0; i < MAC_BYTES; i += 1) into[at + i] = code.charCodeAt(i);
}

function padded(key: Uint8Array, byte: number): Uint8Array {
  const pad = new Uint8Array(BLOCK_BYTES).fill(byte);
  for (let i = 0; i < key.length; i += 1) pad[i] = (key[i] ?? 0) ^ byte;
  return pad;
}
