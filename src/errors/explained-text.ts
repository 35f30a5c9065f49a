/** The part of `short-text.ts` that needs no module of Node.js, so that a browser can bundle it. */
import { cut } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { toWellFormed } from '../support/well-formed.ts';

/** Bounds the walk along `cause`, which may form a cycle. */
const MAX_CAUSES = 4;
/** Error messages can be of any length, so they are truncated before they go to another node. */
const MAX_LENGTH = 1_000;

/**
 * Truncates a string to `maxLength` characters plus an ellipsis, keeping it well-formed Unicode.
 */
export function shortened(text: string, maxLength = MAX_LENGTH): string {
  return toWellFormed(cut(text, maxLength));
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

/**
 * Like `String`, but describes a plain object, such as the response of an HTTP client. It shows no
 * other field than `message` or `status`, since the others may hold secrets.
 */
export function stringOf(thrown: unknown): string {
  const text = String(thrown);
  if (text !== '[object Object]' || typeof thrown === 'string') return text;
  const { message, status } = fieldsOf(thrown);
  if (typeof message === 'string') return message;
  return `an object ${typeof status === 'number' ? `with the status ${status}` : 'without a message'}`;
}

export function safely(read: () => string): string {
  try {
    return shortened(read());
  } catch {
    return 'a value without a message was thrown';
  }
}
