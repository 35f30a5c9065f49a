/** Texts and keys out of bytes. The last texts are cached, since keys, types and states repeat. */
import { MalformedError } from './malformed.ts';

/** Shorter ASCII texts are built here, which is faster than a call of the system. */
const SHORT_TEXT = 24;
const SCRATCH: number[][] = Array.from({ length: SHORT_TEXT + 1 }, (_, n) => new Array(n).fill(0));
const PLACE_BITS = 10;
/** For each place: the length, the last word, and the words before it of up to 32 bytes. */
const WORDS = 9;

/** The last short texts with their bytes, which are compared four at a time. */
class RecentTexts {
  readonly #texts: string[] = new Array(2 ** PLACE_BITS).fill('');
  readonly #words = new Int32Array(WORDS * 2 ** PLACE_BITS);
  readonly #areKeys: boolean;

  constructor(areKeys: boolean) {
    this.#areKeys = areKeys;
  }

  /** A text replaces the previous one in its place. `view` shows the same memory as `bytes`. */
  at(bytes: Buffer, view: DataView, from: number, length: number): string {
    const words = this.#words;
    const lastAt = from + length - 4;
    const last = length < 4 ? shortWord(bytes, from, length) : view.getInt32(lastAt, true);
    const first = length < 4 ? 0 : view.getInt32(from, true);
    const place =
      Math.imul(Math.imul(first, 31) + last + length, 0x9e37_79b1) >>> (32 - PLACE_BITS);
    const start = place * WORDS;
    let isSame = words[start] === length && words[start + 1] === last;
    for (let at = from, word = start + 2; isSame && at < lastAt; at += 4, word += 1) {
      isSame = words[word] === view.getInt32(at, true);
    }
    if (isSame) return this.#texts[place] ?? '';

    const text = newText(bytes, from, length);
    // A remembered key need not be checked again.
    this.#texts[place] = this.#areKeys ? checkKey(text) : text;
    words[start] = length;
    words[start + 1] = last;
    for (let at = from, word = start + 2; at < lastAt; at += 4, word += 1) {
      words[word] = view.getInt32(at, true);
    }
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
  if (key === '__proto__') throw new MalformedError('a key is not allowed');
  return key;
}

export function textAt(bytes: Buffer, view: DataView, from: number, length: number): string {
  return length > SHORT_TEXT ? newText(bytes, from, length) : TEXTS.at(bytes, view, from, length);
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

/** Up to three bytes as one number. */
function shortWord(bytes: Buffer, from: number, length: number): number {
  let word = 0;
  for (let i = 0; i < length; i += 1) word = (word << 8) | (bytes[from + i] ?? 0);
  return word;
}
