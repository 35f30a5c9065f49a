/** Events and other JSON from the command line, from a file or from standard input. */
import type { AnyEventObject } from 'xstate';
import { checkEvent } from '../../durable/entity/kind/event-checks.ts';
import { thrownText } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { FIXED } from '../../limits.ts';
import { UsageError } from './failures.ts';
import { positionOfMistake } from './json-position.ts';
import { tokensOf } from './json-tokens.ts';
import { decodedWhole, type Input, readAll, readBytes } from './typed-text.ts';

/**
 * Matches a bare event type, such as `pay`. A path such as `events/pay.json` does not match,
 * because it is probably meant as a file.
 */
const TYPE = /^(?!.*[:/].*\.json$)[\p{L}_][\p{L}\p{N}_.:/-]*$/u;
const LITERALS = ['true', 'false', 'null'];
/**
 * The longest input that is tested against `TYPE`. On the contents of a large file, that pattern
 * would backtrack for minutes.
 */
const MAX_TYPE_LENGTH = 4_096;

/** The text that an argument stands for: `-` is standard input, and `@FILE` a file. */
export async function textFor(
  argument: string,
  around: { readonly stdin?: Input | undefined },
): Promise<string> {
  // Remove surrounding single quotes, which cmd.exe passes to the program.
  const text = argument.replace(/^'(.*)'$/s, '$1');
  if (text === '-') return decodedWhole(await readAll(around.stdin), 'standard input');
  if (!text.startsWith('@')) return text;
  const path = text.slice(1);
  return decodedWhole(readBytes(path), `the file ${preview(path)}`);
}

/** @throws UsageError */
export function readEvent(given: string): unknown {
  // This also removes a byte order mark.
  const text = given.trim();
  const isType = text.length <= MAX_TYPE_LENGTH && TYPE.test(text);
  if (isType && !LITERALS.includes(text)) return { type: text };
  return readJson(given, 'the event', '{"type":"pay","cents":20}');
}

/**
 * Reads an argument that must be an event for an entity.
 *
 * @throws UsageError
 */
export async function entityEventIn(
  argument: string,
  around: { readonly stdin?: Input | undefined },
): Promise<AnyEventObject> {
  const event = readEvent(await textFor(argument, around));
  try {
    checkEvent(event);
    return event;
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
}

/**
 * `what` and `example` are for the error.
 *
 * @throws UsageError
 */
export function readJson(given: string, what: string, example: string): unknown {
  const trimmed = given.trim();
  // Unescape `\"`. Windows PowerShell needs these backslashes, but later versions of PowerShell
  // pass them to the program.
  const text = /^\{\s*\\"/.test(trimmed) ? trimmed.replace(/\\(["\\])/g, '$1') : trimmed;
  checkShape(text, what);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Lines and columns count the white space before the JSON, too.
    const indent = given.slice(0, given.indexOf(trimmed)).replace(/[^\n]/g, ' ');
    const position = positionOfMistake(indent + text);
    throw new UsageError(
      `${what} ${preview(text)} is not valid JSON: write it as '${example}', with the single quotes. The error is at ${position}`,
      "Windows shells remove the double quotes. On Windows, pass a file, such as '@event.json', or pass - and pipe the JSON to standard input.",
    );
  }
  const rounded = [...tokensOf(text)].find(isRounded);
  if (rounded === undefined) return value;
  throw new UsageError(
    `${what} has the number ${preview(rounded).slice(1, -1)}, which JavaScript would round to ${Number(rounded)}`,
    'Write it as a string, in double quotes.',
  );
}

/**
 * Refuses JSON that no node would decode, before it costs time and memory.
 *
 * @throws UsageError
 */
function checkShape(json: string, what: string): void {
  const { maxDecodeDepth, maxDecodeNodes } = FIXED;
  let [depth, values] = [0, 0];
  for (const token of tokensOf(json)) {
    if (token === '[' || token === '{') depth += 1;
    if (token === ']' || token === '}') depth -= 1;
    if (token === ',' || token === ']' || token === '}') values += 1;
    if (depth > maxDecodeDepth) {
      throw new UsageError(
        `${what} is nested deeper than the ${maxDecodeDepth} levels of a message`,
      );
    }
    // The limit is doubled because `values` overcounts: the closing bracket of an empty list or
    // object ends no value.
    if (values > 2 * maxDecodeNodes) {
      throw new UsageError(`${what} has more than the ${maxDecodeNodes} values of a message`);
    }
  }
}

function isRounded(token: string): boolean {
  if (!/\d/.test(token)) return false;
  const number = Number(token);
  const [, integer] = /^(-?\d+)(?:\.0+)?$/.exec(token) ?? [];
  if (integer === undefined) return !Number.isFinite(number);
  return !Number.isSafeInteger(number) && String(number) !== integer;
}
