/** The errors inside an `AggregateError` or a `SuppressedError`. Browsers run this too. */
import { fieldsOf } from '../fields.ts';

export type NestedFields =
  | { readonly errors: readonly unknown[] }
  | { readonly error: unknown; readonly suppressed: unknown };

/** Compilers that translate `using` for older runtimes make a plain `Error` with this name. */
export function isSuppressed(thrown: unknown): boolean {
  const fields = fieldsOf(thrown);
  return fields.name === 'SuppressedError' && 'suppressed' in fields;
}

/**
 * The fields that hold nested errors, or null. The field `errors` of other classes does not count,
 * because validation libraries keep the refused data there.
 */
export function nestedFieldsOf(thrown: unknown): NestedFields | null {
  const fields = fieldsOf(thrown);
  if (isSuppressed(thrown)) return { error: fields.error, suppressed: fields.suppressed };
  const isAggregate = thrown instanceof AggregateError || fields.name === 'AggregateError';
  return isAggregate && Array.isArray(fields.errors) ? { errors: fields.errors } : null;
}

/** `suppressed` comes first, because it is the error of the work, and `error` of the cleanup. */
export function nestedErrorsOf(thrown: unknown): readonly unknown[] {
  const nested = nestedFieldsOf(thrown);
  if (nested === null) return [];
  return 'errors' in nested ? nested.errors : [nested.suppressed, nested.error];
}

/** Adds the fields as the language does, which is not enumerable, and restores the class. */
export function withNested(error: Error, nested: NestedFields | null): Error {
  if (nested === null) return error;
  for (const [key, value] of Object.entries(nested))
    Object.defineProperty(error, key, { value, configurable: true, writable: true });
  const type = Reflect.get(globalThis, 'errors' in nested ? 'AggregateError' : 'SuppressedError');
  return type ? Object.setPrototypeOf(error, type.prototype) : error;
}

/** Takes the nested errors from decoded fields, which are untrusted. */
export function nestedFieldsIn(decoded: unknown): NestedFields | null {
  const fields = fieldsOf(decoded);
  if (Array.isArray(fields.errors)) return { errors: fields.errors };
  return 'suppressed' in fields ? { error: fields.error, suppressed: fields.suppressed } : null;
}
