/** Chooses between singular and plural. */

/** The form of a word that agrees with `count`. */
export function plural(count: number, one: string, several = `${one}s`): string {
  return count === 1 ? one : several;
}

/** Formats a number with its noun, as in `1 entity` or `20,000 entities`. */
export function counted(count: number, one: string, several?: string): string {
  return `${count.toLocaleString('en')} ${plural(count, one, several)}`;
}
