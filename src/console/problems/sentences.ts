/** How the console names machines, and lays out the words of a finding. */
import { shortened } from '../../errors/short-text.ts';
import type { Audience, Wording } from '../../operations/diagnosis/wording.ts';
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

/** A longer error or name would push the other problems out of view. */
const MAX_QUOTED_LENGTH = 160;

/** `names` maps the ids of nodes to their short names. */
export function audienceOf(names: ReadonlyMap<string, string> = new Map()): Audience {
  return {
    tool: 'console',
    nameOf: (id) => names.get(id) ?? id,
    quote: (text) => shortened(text, MAX_QUOTED_LENGTH),
  };
}

/** Joins the evidence and the remedy into one paragraph. */
export function shown({ title, evidence, remedy }: Wording): { title: string; detail: string } {
  const sentences = evidence.map(
    (line) => `${line.charAt(0).toUpperCase()}${line.slice(1)}${line.endsWith('.') ? '' : '.'}`,
  );
  return { title, detail: [...sentences, remedy.replaceAll('`', '')].join(' ') };
}
