/**
 * A defence against objects with integer keys, such as user ids. V8 stores their values in an array
 * with 1.5 slots for every integer up to the highest key: 12 KB for `{"1023": 0}`, and a peer could
 * send thousands of those in one message. `forceDictionaryMode` switches such an object to
 * dictionary mode, as `JSON.parse` does.
 */

/** The highest array index. Storing it forces V8 to switch the object to dictionary mode. */
const HIGHEST = 2 ** 32 - 2;
const ZERO = 0x30;
const NINE = 0x39;

/** Whether a key may be an integer. Single digits are exempt, since they need little memory. */
export function isNumbered(key: string): boolean {
  const first = key.charCodeAt(0);
  return first <= NINE && first >= ZERO && key.length > 1;
}

/** Turns the object into a dictionary, whose size depends only on the number of its values. */
export function forceDictionaryMode(record: Record<number, unknown>): void {
  record[HIGHEST] = 0;
  delete record[HIGHEST];
}
