/**
 * Converts a key prefix to the range of keys that begin with it, in the order of their UTF-8 bytes.
 */

const LAST_CODE_POINT = 0x10ffff;
/** The surrogates lie between these code points, and UTF-8 cannot encode them. */
const [BEFORE_SURROGATES, AFTER_SURROGATES] = [0xd7ff, 0xe000];

/**
 * Returns the smallest string that sorts after all strings that begin with `prefix`. Returns null
 * if there is none, as for the empty prefix.
 */
export function prefixEnd(prefix: string): string | null {
  const points = [...prefix].map((character) => character.codePointAt(0) ?? 0);
  while (points.at(-1) === LAST_CODE_POINT) points.pop();
  const last = points.pop();
  if (last === undefined) return null;
  return String.fromCodePoint(...points, last === BEFORE_SURROGATES ? AFTER_SURROGATES : last + 1);
}
