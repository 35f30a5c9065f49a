/** Parses JSON that a person has typed. */

/**
 * Like `JSON.parse`, but refuses a number that may have been rounded, such as a long id.
 *
 * @throws SyntaxError for invalid JSON, and RangeError for such a number or for very deep nesting
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (name, value: unknown) => {
    if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
    const number = name === '' ? 'the number' : `the number at ${JSON.stringify(name)}`;
    throw new RangeError(`${number} is so large that it would be rounded, so write it as a string`);
  });
}
