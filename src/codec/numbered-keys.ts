/**
 * Objects with numbers as keys, such as ids of users. V8 stores their values in a list with a slot
 * for every number up to the highest key and half as many more: 12 KB for `{"1023": 0}`, and a peer
 * could send thousands of such objects in one message. `JSON.parse` turns them into dictionaries,
 * and so does `holdNumbers`.
 */

/** The highest index of a list. No list can hold this index together with lower ones. */
const HIGHEST = 2 ** 32 - 2;
const ZERO = 0x30;
const NINE = 0x39;

/** Whether a key may be such a number. Keys below 10 need little room. */
export function isNumbered(key: string): boolean {
  const first = key.charCodeAt(0);
  return first <= NINE && first >= ZERO && key.length > 1;
}

/** Turns the object into a dictionary, whose size depends only on the number of its values. */
export function holdNumbers(record: Record<number, unknown>): void {
  record[HIGHEST] = 0;
  delete record[HIGHEST];
}
