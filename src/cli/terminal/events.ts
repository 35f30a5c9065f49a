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

interface Around {
  readonly stdin?: Input | undefined;
}

/** The text that an argument stands for: `-` is standard input, and `@FILE` a file. */
export async function textFor(argument: string, around: Around): Promise<string> {
  const text = unquoted(argument);
  const source = sourceOf(argument);
  if (source === undefined) return text;
  const bytes = text === '-' ? await readAll(around.stdin) : readBytes(text.slice(1));
  return decodedWhole(bytes, source);
}

/** Removes surrounding single quotes, which cmd.exe passes to the program. */
function unquoted(argument: string): string {
  return argument.replace(/^'(.*)'$/s, '$1');
}

/** Names the file or stream that an argument stands for, unless the argument is the text itself. */
function sourceOf(argument: string): string | undefined {
  const text = unquoted(argument);
  if (text === '-') return 'standard input';
  return text.startsWith('@') ? `the file ${preview(text.slice(1))}` : undefined;
}

/**
 * Reads an argument that is an event or its type, or that stands for one.
 *
 * @throws UsageError
 */
export async function eventIn(argument: string, around: Around): Promise<unknown> {
  return readEvent(await textFor(argument, around), sourceOf(argument));
}

/**
 * Reads an argument that is JSON, or that stands for JSON. `what` and `example` are for the error.
 *
 * @throws UsageError
 */
export async function jsonIn(
  argument: string,
  around: Around,
  what: string,
  example: string,
): Promise<unknown> {
  return readJson(await textFor(argument, around), what, example, sourceOf(argument));
}

/** @throws UsageError */
export function readEvent(given: string, source?: string): unknown {
  // This also removes a byte order mark.
  const text = given.trim();
  const isType = text.length <= MAX_TYPE_LENGTH && TYPE.test(text);
  if (isType && !LITERALS.includes(text)) return { type: text };
  return readJson(given, 'the event', '{"type":"pay","cents":20}', source);
}

/**
 * Reads an argument that must be an event for an entity.
 *
 * @throws UsageError
 */
export async function entityEventIn(argument: string, around: Around): Promise<AnyEventObject> {
  const event = await eventIn(argument, around);
  try {
    checkEvent(event);
    return event;
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
}

/** @throws UsageError */
function readJson(given: string, what: string, example: string, source?: string): unknown {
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
    if (source !== undefined) {
      throw new UsageError(
        `${what} in ${source} is not valid JSON. The error is at ${position}`,
        `Valid JSON looks like ${example}, with double quotes around names and strings.`,
      );
    }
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
