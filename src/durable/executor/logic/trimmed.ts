/**
 * Marks values that were stored only in part, and warns when the application reads one. For
 * example, if the output of an ended child has a field that cannot be encoded, the output is stored
 * without that field. The same goes for the fields of an error.
 */

import { leftOutFields } from '../../../codec/error-fields.ts';
import { NotDurableError } from '../../../errors/machines.ts';

export type Warn = (error: unknown) => void;

const MARK = 'chartmesh.trimmed';
const REMEDY = 'Copy the data that the machine needs later into its context, as plain values.';

interface Marked {
  /** Why the whole value could not be stored. */
  readonly [MARK]: string;
  readonly value: unknown;
}

export function marked(value: unknown, fault: string): Marked {
  return { [MARK]: fault, value };
}

export function isMarked(value: unknown): value is Marked {
  return typeof value === 'object' && value !== null && MARK in value;
}

const originals = new WeakMap<object, object>();

/**
 * Returns the original snapshot behind a view that `unmarked` has created, or `snapshot` itself if
 * it is not such a view. The view warns whenever a field that was stored only in part is read. The
 * original does not warn, and holds each such field in a `Marked` wrapper.
 */
export function withMarks<T extends object>(snapshot: T): T {
  return (originals.get(snapshot) as T | undefined) ?? snapshot;
}

/**
 * Returns a view of an ended child's snapshot for application code. If a field was stored without
 * its unstorable parts, reading it through the view returns what was stored, and causes a warning.
 */
export function unmarked<T extends object>(snapshot: T, id: string, warn: Warn): T {
  const view = { ...snapshot };
  for (const [key, field] of Object.entries(snapshot)) {
    if (!isMarked(field)) continue;
    const what = `The ${key} of the ended child '${id}' is read, but only a part of it was stored (${field[MARK]})`;
    Object.defineProperty(view, key, { get: warning(field.value, what, warn) });
  }
  originals.set(view, snapshot);
  return view;
}

/** Makes a restored error and its causes warn on reads of fields that could not be stored. */
export function watchLeftOut(error: Error, warn: Warn): void {
  for (const key of leftOutFields.get(error) ?? []) {
    const what = `The field '${key}' of a stored ${error.name} is read, but it was not stored, because it was not plain data`;
    const set = (value: unknown) =>
      Object.defineProperty(error, key, { value, enumerable: true, writable: true });
    Object.defineProperty(error, key, {
      get: warning(undefined, what, warn),
      set,
      configurable: true,
    });
  }
  if (error.cause instanceof Error) watchLeftOut(error.cause, warn);
}

/**
 * Creates the warning for an effect, such as an action, that runs again after a crash although some
 * of its values could be stored only in part. `fault` says why.
 */
export function repeatedWithout(effect: string, fault: string): NotDurableError {
  const what = `${effect} is repeated after a crash, but only a part of its values was stored (${fault})`;
  return new NotDurableError(what, REMEDY);
}

function warning(value: unknown, what: string, warn: Warn): () => unknown {
  return () => {
    warn(new NotDurableError(what, REMEDY));
    return value;
  };
}
