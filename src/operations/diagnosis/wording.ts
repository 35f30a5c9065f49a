/** The words of a finding, which the commands and the console only lay out. */

export interface Wording {
  /** The subject and what is wrong with it, such as `orders: 3 halted`. */
  readonly title: string;
  /** The lines between the title and the remedy, such as the latest error. */
  readonly evidence: readonly string[];
  /** Whole sentences. The names of options and commands may be in backticks. */
  readonly remedy: string;
}

/** The tool that shows a finding. */
export interface Audience {
  /** The console has links and buttons where the commands name another command. */
  readonly tool: 'commands' | 'console';
  /** Formats a node's id. */
  nameOf(id: string): string;
  /** Formats an error or a name of the application, which may be of any length. */
  quote(text: string): string;
}

/** The commands print ids and errors in full, because people copy them into other commands. */
export const TERMINAL: Audience = { tool: 'commands', nameOf: (id) => id, quote: (text) => text };

/** How many names a sentence lists. A service may have hundreds of methods. */
const MAX_NAMED = 3;

/** Formats names as `a, b, c and 7 more`. */
export function someNames(names: readonly string[]): string {
  const first = names.slice(0, MAX_NAMED).join(', ');
  return names.length > MAX_NAMED ? `${first} and ${names.length - MAX_NAMED} more` : first;
}

/** Lays out a finding as its title, followed by indented lines. */
export function linesOf({ title, evidence, remedy }: Wording): readonly string[] {
  return [title, ...[...evidence, remedy].map((line) => `  ${line}`)];
}
