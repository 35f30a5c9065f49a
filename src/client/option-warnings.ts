/**
 * Warns of options that the client does not know, or that have the wrong type. It must not throw,
 * because earlier releases have ignored such options, and working pages may pass some.
 */
import { printWarning } from './platform.ts';

/** The result of `typeof` for each option. */
type Types = Readonly<Record<string, string>>;

export const ASK_OPTIONS: Types = { timeoutMs: 'number', once: 'string' };
export const SEND_OPTIONS: Types = { ...ASK_OPTIONS, merge: 'function' };
export const CONNECT_OPTIONS: Types = {
  timeoutMs: 'number',
  headers: 'function',
  credentials: 'string',
  whenHidden: 'string',
  fetch: 'function',
  clock: 'object',
  random: 'object',
};

/** Each warning is printed once. The limit bounds the memory for those that were printed. */
const MAX_WARNINGS = 20;
const printed = new Set<string>();

export function warnOfOptions(options: object | undefined, types: Types): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    const type = types[name];
    if (value == null || typeof value === type) continue;
    const problem = type ? `must be of type ${type}` : `is not one of ${Object.keys(types)}`;
    const warning = `chartmesh: the option ${JSON.stringify(name)} ${problem}`;
    if (printed.size < MAX_WARNINGS && !printed.has(warning)) {
      printed.add(warning);
      printWarning(warning);
    }
  }
}
