import { isError, redactedTextOf, shortened } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';

/** Bounds the walk along `cause`, which may form a cycle. */
const MAX_CAUSES = 8;

/**
 * Copies an exception for the caller, who will probably log it. The copy has only the name,
 * message, code and causes, because other fields may hold credentials. `hide` redacts each message.
 */
export function sentError(thrown: unknown, hide: (text: string) => string, depth = 0): Error {
  try {
    if (isError(thrown)) {
      const { name, message, code, cause } = fieldsOf(thrown);
      const hasCause = cause !== undefined && depth < MAX_CAUSES;
      const options = hasCause ? { cause: sentError(cause, hide, depth + 1) } : undefined;
      const copy = new Error(shortened(hide(String(message))), options);
      return Object.assign(copy, { name }, code !== undefined && { code });
    }
  } catch {
    // A getter of the application's error has thrown, so only its text is sent.
  }
  return new Error(redactedTextOf(thrown, hide));
}
