/**
 * `votes[1_234_567_890] = 5` is cheap, but a loop over that array's indexes takes minutes. No
 * encoder accepts an array of this length, so other code only has to get past it quickly.
 */
const MAX_WALKED_ITEMS = 2 ** 24;

export function isHuge(array: readonly unknown[]): boolean {
  return array.length > MAX_WALKED_ITEMS;
}

/** The array itself, or if it is huge, its items without the empty slots. */
export function walkableItems(array: readonly unknown[]): readonly unknown[] {
  return isHuge(array) ? Object.values(array) : array;
}
