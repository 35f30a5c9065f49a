/** Code that handles a step's error reads its fields, which must not throw in turn. */
import { fieldsOf } from '../fields.ts';
import { safely, stringOf } from './explained-text.ts';

/** The fields by which a thrown value decides whether and when its step is retried. */
const RETRY_FIELDS = ['retryable', 'delivered', 'retryAfterMs'];
const FIELDS = ['name', 'message', 'stack', 'cause', 'code', ...RETRY_FIELDS];

/** Returns the thrown value itself, unless reading it throws, as it does for a revoked Proxy. */
export function readable(thrown: unknown): unknown {
  try {
    // This throws for a Proxy whose prototype cannot be read.
    void (thrown instanceof Error);
    for (const name of FIELDS) Reflect.get(fieldsOf(thrown), name);
    return thrown;
  } catch (failure) {
    const why = safely(() => stringOf(failure));
    const error = new Error(`The step has thrown a value that cannot be read: ${why}`);
    for (const name of RETRY_FIELDS) {
      try {
        const value = fieldsOf(thrown)[name];
        if (value !== undefined) Reflect.set(error, name, value);
      } catch {
        // Without this field, the step is retried as after any other error.
      }
    }
    return error;
  }
}
