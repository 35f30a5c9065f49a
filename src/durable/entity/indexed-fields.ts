/**
 * The values of a kind's `index`: how they are computed from a context, and what a write changes.
 */
import { IndexValueError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { LISTS } from '../../limits.ts';
import type { LeaseId, RecordColumns, StoreSession, WriteRequest } from '../store/entity-store.ts';
import { type Fields, type FieldValue, NAMES } from '../store/search.ts';
import type { EntityKind } from './kind.ts';

export type IndexValue = string | number | boolean | null;

/** Index names are restricted because they appear in JSON paths in SQL and are joined by commas. */
const NAME = new RegExp(`^[A-Za-z][\\w.-]{0,${LISTS.maxNameLength - 1}}$`);

export const INDEX_RULE = `an object with at most ${LISTS.maxIndexes} functions, whose names have an ASCII letter and up to ${LISTS.maxNameLength - 1} more of letters, digits and _.-`;

/** Whether `value` is valid for the option `index`. */
export function isIndex(value: unknown): boolean {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  const entries = Object.entries(fieldsOf(value));
  const areValid = entries.every(([name, each]) => NAME.test(name) && typeof each === 'function');
  return areValid && entries.length <= LISTS.maxIndexes;
}

/** Why no index can hold the value; null if one can. */
export function indexFault(value: unknown): string | null {
  if (typeof value === 'string') {
    // Measure the JSON without its quotes, because control characters and quotes are stored
    // escaped.
    const bytes = Buffer.byteLength(JSON.stringify(value)) - 2;
    if (bytes <= LISTS.maxValueBytes) return null;
    return `a text of ${bytes} bytes, and at most ${LISTS.maxValueBytes} fit`;
  }
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return null;
  return `${preview(value)}, which is no text, finite number, boolean or null`;
}

/**
 * Computes the index values; undefined for a kind without an index. If a function fails, only that
 * value is missing: a bug in an index must not make the entity refuse a payment.
 */
export function fieldsFrom(
  { index }: Pick<EntityKind, 'index'>,
  context: unknown,
  failed: (error: IndexValueError) => void,
): Fields | undefined {
  if (index.size === 0) return undefined;
  const fields: Record<string, string | null> = { [NAMES]: [...index.keys()].join() };
  for (const [name, valueFrom] of index) {
    fields[name] = null;
    try {
      const value = valueFrom({ context });
      // An async function is refused below, and its unhandled rejection would end the process.
      if (value instanceof Promise) value.catch(() => {});
      const fault = indexFault(value);
      if (fault === null) fields[name] = JSON.stringify(value);
      else failed(new IndexValueError(name, `gives ${fault}`));
    } catch (cause) {
      failed(new IndexValueError(name, 'has thrown', { cause }));
    }
  }
  return fields;
}

/**
 * The index entries to remove and add; undefined if none. Fields that the kind lacks are removed.
 */
export function indexChanges(
  old: RecordColumns | undefined,
  next: RecordColumns,
): WriteRequest['index'] {
  if (old?.fields === next.fields) return undefined;
  const removed = onlyIn(old?.fields, next.fields);
  const added = onlyIn(next.fields, old?.fields);
  return removed.length + added.length === 0 ? undefined : { removed, added };
}

function onlyIn(own: Fields = {}, other: Fields = {}): readonly FieldValue[] {
  return Object.entries(own).flatMap(([field, value]) =>
    field === NAMES || value === null || other[field] === value ? [] : { field, value },
  );
}

const signedLeases = new WeakMap<StoreSession, WeakMap<EntityKind, Set<LeaseId>>>();

/**
 * Called after the store has lost commits, so that the next writes store the schema signature
 * again.
 */
export function forgetNotes(store: StoreSession): void {
  signedLeases.delete(store);
}

/**
 * The leases that have written a record of the kind through this session, and have therefore stored
 * the kind's schema signature.
 */
export function livesWithNote(store: StoreSession, kind: EntityKind): Set<LeaseId> {
  const known = signedLeases.get(store)?.get(kind);
  if (known) return known;
  const leases = new Set<LeaseId>();
  signedLeases.set(store, (signedLeases.get(store) ?? new WeakMap()).set(kind, leases));
  return leases;
}
