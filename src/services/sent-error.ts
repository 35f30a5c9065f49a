import { withNested } from '../errors/nested.ts';
import { copyOfNested } from '../errors/nested-copy.ts';
import { isError, redactedTextOf } from '../errors/short-text.ts';
import { fieldsOf } from '../fields.ts';

/** Bounds the walk along `cause`, which may form a cycle. */
const MAX_CAUSES = 8;

/**
 * Copies an exception for the caller, who will probably log it. The copy has only the name,
 * message, code, causes and nested errors, because other fields may hold credentials. `hide`
 * redacts each message.
 */
export function sentError(thrown: unknown, hide: (text: string) => string, depth = 0): Error {
  try {
    const { name, message, code, cause, errors } = fieldsOf(thrown);
    // Node.js throws an `AggregateError` without a message when all addresses of a host fail.
    const inner = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
    const options =
      inner != null && depth < MAX_CAUSES ? { cause: sentError(inner, hide, depth + 1) } : {};
    const copy = new Error(redactedTextOf(isError(thrown) ? message : thrown, hide), options);
    withNested(copy, copyOfNested(thrown, { hide }));
    const hasCode = typeof code === 'string' || typeof code === 'number';
    return Object.assign(copy, isError(thrown) && { name }, hasCode && { code });
  } catch {
    // A getter of the application's error has thrown, so only its text is sent.
    return new Error(redactedTextOf(thrown, hide));
  }
}
