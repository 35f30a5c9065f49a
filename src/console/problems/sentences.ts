/** The words that the titles of all problems share. */
import { counted } from '../../support/plurals.ts';

export const titleOf = (machine: string): string => machine.slice(machine.indexOf(':') + 1);

/**
 * Formats a count such as `3 orders`. Most kinds already have a plural name, so a single one is
 * written `1 instance of orders`.
 */
export function instances(count: number, machine: string): string {
  const title = titleOf(machine);
  // Names such as `index`, `delivery` and `index.debounced` have no plural with a mere `s`.
  const regular = /[hxyz]$|\./.test(title) ? `instances of ${title}` : `${title}s`;
  return counted(count, `instance of ${title}`, title.endsWith('s') ? title : regular);
}
