/**
 * MessagePack has one type for byte strings, so a mark after a value says which of them are
 * `Buffer`s. A value without a `Buffer` has no mark.
 *
 * The mark is `MARK_HEAD` and a string of classes, with one character for each byte string of the
 * value, in order. The last character also applies to all further byte strings.
 */
import { withClass } from './byte-strings.ts';

/**
 * Readers that know no marks skip these bytes, and get plain byte strings. In a store, they ignore
 * what follows a value. On a link, they read a failure of the ask 0, which never exists.
 */
export const MARK_HEAD = Uint8Array.of(4, 0, 0);

export const BUFFER = 'b';
export const PLAIN = 'u';

/** Shortens the run of equal classes at the end to one character. */
export function shortened(classes: string): string {
  return classes.slice(0, classes.lastIndexOf(classes.endsWith(BUFFER) ? PLAIN : BUFFER) + 2);
}

/** Converts byte strings in place, because the decoded value already contains them. */
export function applyClasses(byteStrings: readonly Uint8Array[], classes: string): void {
  for (const [at, bytes] of byteStrings.entries()) {
    withClass(bytes, classes[Math.min(at, classes.length - 1)] === BUFFER);
  }
}
