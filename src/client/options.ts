/** Finds options that the client does not know, or that have the wrong type. */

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

/** Returns the error for the first wrong option, if there is one. */
export function wrongOption(options: object | undefined, types: Types): TypeError | undefined {
  for (const [name, value] of Object.entries(options ?? {})) {
    const type = types[name];
    if (value == null || (typeof value === type && !Number.isNaN(value))) continue;
    const problem = type
      ? `must be of type ${type}${Number.isNaN(value) ? ', and not NaN' : ''}`
      : `is not one of ${Object.keys(types)}`;
    return new TypeError(`The option ${JSON.stringify(name)} ${problem}`);
  }
  return undefined;
}
