/** Events and other JSON from the command line, from a file or from standard input. */
import type { AnyEventObject } from 'xstate';
import { checkEvent } from '../../durable/entity/kind/event-checks.ts';
import { thrownText } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { parseExactJson } from '../../support/json.ts';
import { UsageError } from './failures.ts';
import { decoded, type Input, readAll, readBytes } from './typed-text.ts';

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
  const bytes = await (text === '-' ? readAll(around.stdin, source) : readBytes(text.slice(1)));
  const content = decoded(bytes);
  if (content !== null) return content;
  throw new UsageError(
    `${source} is not encoded as UTF-8, nor as UTF-16 with a byte order mark`,
    'Save it as UTF-8. Editors on Windows call their legacy encoding "ANSI".',
  );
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
  // Leading line breaks stay, because the position in a syntax error counts them.
  const whole = given.replace(/^\ufeff/, '').trimEnd();
  // Unescape `\"`. Windows PowerShell needs these backslashes, but later versions of PowerShell
  // pass them to the program.
  const text = /^\s*\{\s*\\"/.test(whole) ? whole.replace(/\\(["\\])/g, '$1') : whole;
  try {
    return parseExactJson(text);
  } catch (error) {
    const { message } = error as Error;
    if (!(error instanceof SyntaxError)) throw new UsageError(`${what} cannot be read: ${message}`);
    if (source !== undefined) {
      throw new UsageError(
        `${what} in ${source} is not valid JSON: ${message}`,
        `Valid JSON looks like ${example}, with double quotes around names and strings.`,
      );
    }
    throw new UsageError(
      `${what} ${preview(text)} is not valid JSON: write it as '${example}', with the single quotes. ${message}`,
      "Windows shells remove the double quotes. On Windows, pass a file, such as '@event.json', or pass - and pipe the JSON to standard input.",
    );
  }
}
