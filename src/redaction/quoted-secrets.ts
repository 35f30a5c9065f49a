/**
 * Hides the secret values of an entity where an error quotes them. `redactedText` cannot find
 * these: in "account DE89… is closed", neither a name nor a form gives the value away.
 */
import { fieldsOf, isPlain } from '../fields.ts';
import { type IsSecret, secretsIn, withoutQuoted } from './redaction.ts';

/**
 * The secrets that each error may quote. They are kept beside the error, because listeners of
 * `events$` must get it unchanged.
 */
const QUOTABLE = new WeakMap<object, readonly string[]>();

/**
 * Records the secrets that an error may quote, so that logs and views can redact it later. A thrown
 * string cannot be a key of a `WeakMap`, so it is redacted immediately.
 */
export function withQuotable(error: unknown, secrets: readonly string[]): unknown {
  if (typeof error === 'string') return withoutQuoted(error, secrets);
  if (typeof error === 'object' && error !== null) QUOTABLE.set(error, secrets);
  return error;
}

/** The secrets that `withQuotable` has recorded for an error. */
export function quotableBy(error: unknown): readonly string[] {
  return (typeof error === 'object' && error !== null && QUOTABLE.get(error)) || [];
}

/** Redacts a text about an error that `withQuotable` may have seen. */
export function unquotedText(text: string, error: unknown): string {
  return withoutQuoted(text, quotableBy(error));
}

/**
 * The secrets in the contexts and inputs of an actor and its descendants. It takes a live snapshot
 * or a stored one. The ids of children are no field names: `chargeCard` is not a secret.
 */
export function secretsOfActor(snapshot: unknown, isSecret: IsSecret): readonly string[] {
  // Children often have the same input, which is searched only once.
  return [...new Set(secretsIn([...new Set(dataOfActor(snapshot))], isSecret))];
}

/** Adds the contexts and inputs of an actor and its descendants to `data`. */
export function dataOfActor(snapshot: unknown, data: unknown[] = []): readonly unknown[] {
  const { context, input, children } = fieldsOf(snapshot);
  data.push(context, input);
  for (const child of Object.values(fieldsOf(children))) {
    const { getSnapshot, snapshot: stored } = fieldsOf(child);
    dataOfActor(typeof getSnapshot === 'function' ? getSnapshot.call(child) : stored, data);
  }
  return data;
}

/** Redacts each string of a value that `shown` has returned. */
export function withoutQuotedIn(value: unknown, secrets: readonly string[]): unknown {
  if (typeof value === 'string') return withoutQuoted(value, secrets);
  if (Array.isArray(value)) return value.map((part) => withoutQuotedIn(part, secrets));
  if (!isPlain(value)) return value;
  const fields = Object.entries(value);
  return Object.fromEntries(fields.map(([name, part]) => [name, withoutQuotedIn(part, secrets)]));
}
