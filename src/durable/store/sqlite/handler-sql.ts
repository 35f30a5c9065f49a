/** Adapts the SQL of feed handlers, so that it behaves the same with all drivers. */
import { preview } from '../../../errors.ts';
import type { SqliteValues } from './driver.ts';

/**
 * Tokenizes SQL to find parameters and semicolons. String literals, quoted identifiers, comments
 * and words are single tokens, so that the characters inside them are ignored.
 */
const TOKENS =
  /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|\w[\w$]*|\?\d*|\$\d+|\S/g;
const TRIGGER = /^\s*create\s+(?:temp\w*\s+)?trigger\b/i;

/**
 * Rewrites the positional parameters `?`, `?1` and `$1` to named ones such as `:p1`, because only
 * named parameters work in any order with all drivers. As in SQLite, a bare `?` gets the number
 * after the highest one so far.
 *
 * @throws TypeError
 */
export function withNames(
  given: string,
  list: readonly unknown[],
): { readonly text: string; readonly values: SqliteValues } {
  const values: Record<string, SqliteValues[string]> = {};
  let highest = 0;
  let last = '';
  let hasEnded = false;
  const text = given.replace(TOKENS, (token) => {
    if (token.startsWith('--') || token.startsWith('/*')) return token;
    // Reject multiple statements: two of the drivers would silently ignore all but the first.
    if (hasEnded && token !== ';') throw new TypeError('tx.query() takes one statement at a time');
    hasEnded ||= token === ';' && (!TRIGGER.test(given) || last.toLowerCase() === 'end');
    last = token;
    if (token === ':' || token === '@' || token === '$') {
      throw new TypeError(
        'tx.query() supports the placeholders ? and $1, but not named parameters',
      );
    }
    if (!token.startsWith('?') && !token.startsWith('$')) return token;
    const number = token === '?' ? highest + 1 : Number(token.slice(1));
    highest = Math.max(highest, number);
    values[`p${number}`] = storable(list[number - 1]);
    return `:p${number}`;
  });
  if (highest === list.length) return { text, values };
  throw new TypeError(`the statement has ${highest} parameters, and got ${list.length} values`);
}

/**
 * Converts a parameter for SQLite, including the booleans and dates that `pg` accepts. Unsupported
 * values throw here, because some of them would crash the process in `libsql`.
 */
function storable(value: unknown): SqliteValues[string] {
  if (value === undefined || value === null) return null;
  if (typeof value === 'boolean') return BigInt(value);
  // Bind integers as bigint: the drivers bind a number as REAL, so a TEXT column would store 7 as
  // `7.0`.
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof value === 'string') return value;
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (value instanceof Date) return value.toISOString();
  throw new TypeError(`SQLite cannot store ${preview(value)}: pass a string, such as its JSON`);
}
