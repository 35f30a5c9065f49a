/** Decodes strings and keys. Recent short ones are cached, since keys, types and states repeat. */
import { MalformedError } from './malformed.ts';

/** ASCII strings up to this length are built in JavaScript, which is faster than a native call. */
const SHORT_TEXT = 24;
const SCRATCH: number[][] = Array.from({ length: SHORT_TEXT + 1 }, (_, n) => new Array(n).fill(0));

/**
 * A cache of recent short strings with their bytes, which are compared four at a time. It has 1,024
 * slots of 9 words each: the length, the last word, and the preceding words of up to 32 bytes.
 *
 * These numbers are literals, because the build turns constants into variables, which are slower.
 */
class RecentTexts {
  readonly #texts: string[] = new Array(1_024).fill('');
  readonly #words = new Int32Array(9 * 1_024);
  readonly #areKeys: boolean;

  constructor(areKeys: boolean) {
    this.#areKeys = areKeys;
  }

  /** `view` shows the same memory as `bytes`. */
  at(bytes: Buffer, view: DataView, from: number, length: number): string {
    const words = this.#words;
    const lastAt = from + length - 4;
    let first = 0;
    let last = 0;
    if (length >= 4) {
      first = view.getInt32(from, true);
      last = view.getInt32(lastAt, true);
    } else if (length > 0) {
      first = view.getUint8(from) | (view.getUint8(from + (length >> 1)) << 8);
      last = view.getUint8(lastAt + 3);
    }
    // Multiplicative hashing: the slot is the top 10 bits of the product.
    const slot = Math.imul((Math.imul(first, 31) + last + length) | 0, 0x9e37_79b1 | 0) >>> 22;
    const start = 9 * slot;
    if (words[start] === length && words[start + 1] === last && words[start + 2] === first) {
      let at = from + 4;
      let word = start + 3;
      for (; at < lastAt && words[word] === view.getInt32(at, true); at += 4) word += 1;
      if (at >= lastAt) return this.#texts[slot] ?? '';
    }
    const text = this.#remember(slot, newText(bytes, from, length));
    words[start] = length;
    words[start + 1] = last;
    words[start + 2] = first;
    for (let at = from + 4, word = start + 3; at < lastAt; at += 4, word += 1) {
      words[word] = view.getInt32(at, true);
    }
    return text;
  }

  /** Overwrites a slot. Keys are validated here, so that a cache hit needs no check. */
  #remember(slot: number, text: string): string {
    this.#texts[slot] = this.#areKeys ? checkKey(text) : text;
    return text;
  }
}

const KEYS = new RecentTexts(true);
const TEXTS = new RecentTexts(false);

/** For keys of up to 32 bytes. */
export function keyAt(bytes: Buffer, view: DataView, from: number, length: number): string {
  return KEYS.at(bytes, view, from, length);
}

export function checkKey(key: string): string {
  if (key === '__proto__') throw new MalformedError('the key __proto__ is not allowed');
  return key;
}

export function textAt(bytes: Buffer, view: DataView, from: number, length: number): string {
  return length > SHORT_TEXT
    ? bytes.toString('utf8', from, from + length)
    : TEXTS.at(bytes, view, from, length);
}

function newText(bytes: Buffer, from: number, length: number): string {
  if (length > SHORT_TEXT) return bytes.toString('utf8', from, from + length);
  const codes = SCRATCH[length] ?? [];
  for (let i = 0; i < length; i += 1) {
    const code = bytes[from + i] ?? 0;
    if (code >= 0x80) return bytes.toString('utf8', from, from + length);
    codes[i] = code;
  }
  return String.fromCharCode.apply(String, codes);
}
