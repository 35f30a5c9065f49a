import { types } from 'node:util';
import { cut, preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';

/** Bounds the walk along `cause`, which may form a cycle. */
const MAX_CAUSES = 4;
/** Error messages can be of any length, so they are truncated before they go to another node. */
const MAX_LENGTH = 1_000;

/** `instanceof` fails for errors of another realm, such as a test file of Jest. */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || types.isNativeError(value);

/**
 * Truncates a string to `maxLength` characters plus an ellipsis, keeping it well-formed Unicode.
 */
export function shortened(text: string, maxLength = MAX_LENGTH): string {
  return cut(text, maxLength).toWellFormed();
}

/** Describes a thrown value in a short string. Never throws, even if a getter does. */
export function textOf(thrown: unknown): string {
  return safely(() => stringOf(thrown));
}

/** Like `textOf`, but hides secrets first, because shortening could cut one of them in two. */
export function redactedTextOf(thrown: unknown, hide: (text: string) => string): string {
  return safely(() => hide(stringOf(thrown)));
}

/** Like `redactedTextOf`, but without the error's name. */
export function thrownText(thrown: unknown, hide = (text: string) => text): string {
  return safely(() => hide(isError(thrown) ? thrown.message : stringOf(thrown)));
}

/**
 * Like `thrownText`, followed by the messages of the causes, as in `fetch failed: connect
 * ECONNREFUSED 10.0.0.7:443`. A cause that the result already contains is left out. The result
 * begins with `start`. `hide` gets the whole text, before it is shortened.
 */
export function explainedText(thrown: unknown, start = '', hide = (text: string) => text): string {
  return safely(() => {
    let text = start;
    let each = thrown;
    for (let depth = 0; depth <= MAX_CAUSES && each !== undefined && each !== null; depth += 1) {
      const { message, cause, errors } = fieldsOf(each);
      // Many clients reject with plain objects that have a message.
      const own =
        typeof message === 'string' ? message : typeof each === 'object' ? '' : String(each);
      if (!text.includes(own)) text = text === '' ? own : `${text}: ${own}`;
      // Node.js throws an `AggregateError` without a message when all addresses of a host fail.
      each = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
    }
    return hide(text || stringOf(thrown));
  });
}

/** Like `explainedText`, but begins with the error's name. */
export function namedText(thrown: unknown, hide: (text: string) => string): string {
  return safely(() => explainedText(thrown, isError(thrown) ? thrown.name : '', hide));
}

/** Appends the offending value, if any, to the description of a broken rule. */
export function withGiven(rule: string, given: readonly unknown[]): string {
  return given.length === 0 ? rule : `${rule}, got ${preview(given[0])}`;
}

/**
 * Like `String`, but describes a plain object, such as the response of an HTTP client. It shows no
 * other field than `message` or `status`, since the others may hold secrets.
 */
function stringOf(thrown: unknown): string {
  const text = String(thrown);
  if (text !== '[object Object]' || typeof thrown === 'string') return text;
  const { message, status } = fieldsOf(thrown);
  if (typeof message === 'string') return message;
  return `an object ${typeof status === 'number' ? `with the status ${status}` : 'without a message'}`;
}

function safely(read: () => string): string {
  try {
    return shortened(read());
  } catch {
    return 'a value without a message was thrown';
  }
}
