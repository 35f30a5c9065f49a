/** The part of `short-text.ts` that needs no module of Node.js, so that a browser can bundle it. */
import { cut } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { toWellFormed } from '../support/well-formed.ts';
import { isSuppressed, nestedErrorsOf } from './nested.ts';

/** Bounds the walk along `cause`, which may form a cycle. */
const MAX_CAUSES = 4;
/** The nested errors that one text names. More would not fit into `MAX_LENGTH`. */
const MAX_NESTED = 16;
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
  return safely(() => hide(new Explanation().of(thrown, start) || stringOf(thrown)));
}

/**
 * Describes the errors inside an `AggregateError`, as in `a; b`, or a `SuppressedError`, as in
 * `a; then b`. The result is not shortened, so that its secrets can still be found.
 */
export function wholeNestedText(thrown: unknown): string {
  return new Explanation().ofNested(thrown);
}

class Explanation {
  #nestedLeft = MAX_NESTED;
  readonly #seen = new Set<unknown>();

  of(thrown: unknown, start = ''): string {
    let text = start;
    const add = (part: string) => {
      if (!text.includes(part)) text = text === '' ? part : `${text}: ${part}`;
    };
    let each = thrown;
    for (let depth = 0; depth <= MAX_CAUSES && each !== undefined && each !== null; depth += 1) {
      const { message, cause, errors } = fieldsOf(each);
      // Many clients reject with plain objects that have a message.
      add(typeof message === 'string' ? message : typeof each === 'object' ? '' : String(each));
      const nested = this.ofNested(each);
      add(nested);
      each = cause ?? (nested === '' && Array.isArray(errors) ? errors[0] : undefined);
    }
    return text;
  }

  ofNested(thrown: unknown): string {
    const errors = nestedErrorsOf(thrown);
    if (errors.length === 0 || this.#seen.has(thrown)) return '';
    this.#seen.add(thrown);
    const texts = new Set<string>();
    let count = 0;
    for (; count < errors.length && this.#nestedLeft > 0; count += 1) {
      this.#nestedLeft -= 1;
      const each = errors[count];
      // Several failed cleanups nest, and each level has the same message.
      const isLevel = () => isSuppressed(thrown) && isSuppressed(each);
      texts.add(safely(() => (isLevel() ? this.ofNested(each) : this.of(each)) || ownTextOf(each)));
    }
    if (count < errors.length) texts.add(`${errors.length - count} more`);
    return [...texts].join(isSuppressed(thrown) ? '; then ' : '; ');
  }
}

/** Appends the description of the nested errors to a text about `thrown`. */
export function withNestedText(text: string, thrown: unknown): string {
  const nested = wholeNestedText(thrown);
  if (text.includes(nested)) return text;
  // Node.js throws an `AggregateError` without a message when all addresses of a host fail.
  return text === '' ? nested : `${text}: ${nested}`;
}

/**
 * Like `String`, but describes a plain object, such as the response of an HTTP client. It shows no
 * other field than `message` or `status`, since the others may hold secrets.
 */
export function stringOf(thrown: unknown): string {
  return withNestedText(ownTextOf(thrown), thrown);
}

function ownTextOf(thrown: unknown): string {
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
