/** An error as nodes send it, and as stores keep it. */

import type { NestedFields } from '../errors/nested.ts';
import { copyOfNested } from '../errors/nested-copy.ts';
import { isError } from '../errors/short-text.ts';
import { isBytes, isDate, isMap, isPlainPrototype, isSet } from './realm.ts';
import { MAX_PAYLOAD_DEPTH } from './refusal.ts';

/** The number of values of an error on the wire. */
export const ERROR_FIELDS = 4;

export interface ErrorFields {
  readonly name: string;
  readonly message: string;
  readonly code: string | number | undefined;
  readonly cause: unknown;
}

export function errorFields(error: Error & { readonly code?: unknown }): ErrorFields {
  const { name, message, code, cause } = error;
  const hasCode = typeof code === 'string' || typeof code === 'number';
  return {
    name: String(name),
    message: String(message),
    code: hasCode ? code : undefined,
    cause,
  };
}

/** The classes that every process has, so that a stored error can get its class back. */
export const ERROR_CLASSES = [
  TypeError,
  RangeError,
  SyntaxError,
  ReferenceError,
  URIError,
  EvalError,
  AggregateError,
] as const;

/** Data in an error's field that is nested deeper is assumed to be cyclic, like an HTTP request. */
const MAX_FIELD_DEPTH = 16;

/** For an error read from a store: the names of the fields that were dropped as not plain data. */
export const leftOutFields = new WeakMap<Error, readonly string[]>();

/** A level of nested errors takes an extension, an object and an array. */
const DEPTH_PER_LEVEL = 3;

/** The nested errors of an error at this depth of a value, as far as they fit below it. */
export function nestedWithin(error: Error, depth: number): NestedFields | null {
  const maxDepth = Math.floor((MAX_PAYLOAD_DEPTH - depth) / DEPTH_PER_LEVEL) - 1;
  return maxDepth < 0 ? null : copyOfNested(error, { maxDepth });
}

/**
 * Returns the parts of an error that a store keeps in addition to `ErrorFields`: its own fields
 * that are plain data, the name of its built-in class, and the names of its other fields. The
 * result is empty for an error that has none of these. `nested` stands in for nested errors that
 * are not among those fields.
 */
export function storedErrorParts(error: Error, nested: NestedFields | null): readonly unknown[] {
  const fields = { ...nested, ...Object.fromEntries(plainFieldsOf(error)) };
  const names = [...ownFieldsOf(error).map(([key]) => key), ...(leftOutFields.get(error) ?? [])];
  const builtIn = ERROR_CLASSES.find((each) => error instanceof each);
  if (builtIn === undefined && names.length === 0 && nested === null) return [];
  return [fields, builtIn?.name, [...new Set(names)].filter((key) => !Object.hasOwn(fields, key))];
}

/**
 * The storable fields. Libraries' errors hold sockets and functions, which must not fail a write.
 */
export function plainFieldsOf(error: Error): readonly (readonly [string, unknown])[] {
  const plain = new Set<object>();
  return ownFieldsOf(error).filter(([, value]) => isPlainData(value, 0, plain));
}

/** The error's own data properties that `ErrorFields` lacks. Getters are not invoked. */
function ownFieldsOf(error: Error): readonly (readonly [string, unknown])[] {
  const known = ['name', 'message', 'stack', 'cause', '__proto__'];
  if (errorFields(error).code !== undefined) known.push('code');
  return Object.entries(Object.getOwnPropertyDescriptors(error))
    .filter(([key, field]) => 'value' in field && (field.enumerable || key === 'errors'))
    .filter(([key]) => !known.includes(key))
    .map(([key, { value }]) => [key, value]);
}

/**
 * `plain` holds the objects that have already passed, so that a shared one is checked only once.
 */
function isPlainData(value: unknown, depth: number, plain: Set<object>): boolean {
  if (typeof value === 'function' || typeof value === 'symbol') return false;
  if (typeof value !== 'object' || value === null || plain.has(value)) return true;
  const parts = depth < MAX_FIELD_DEPTH ? dataIn(value) : null;
  if (!parts?.every((part) => isPlainData(part, depth + 1, plain))) return false;
  plain.add(value);
  return true;
}

function dataIn(value: object): readonly unknown[] | null {
  if (Array.isArray(value)) return value;
  if (isPlainPrototype(Object.getPrototypeOf(value))) {
    return Object.hasOwn(value, '__proto__') ? null : Object.values(value);
  }
  // Until 2.0.0 is gone: a field with a Temporal value is left out, as that release does. Otherwise
  // the error of some library would make a record unreadable after a rollback.
  if (isBytes(value) || isDate(value)) return [];
  if (isMap(value)) return [...value.keys(), ...value.values()];
  if (isSet(value)) return [...value];
  return isError(value) ? [value.cause, ...ownFieldsOf(value).map(([, field]) => field)] : null;
}
