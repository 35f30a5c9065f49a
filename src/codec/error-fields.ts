/** An error as nodes send it, and as stores keep it. */
import { isError } from '../errors/short-text.ts';
import { isBytes, isDate, isMap, isPlainPrototype, isSet } from './realm.ts';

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

/** Deeper data in a field of an error is taken for a cycle, as in a request and its response. */
const MAX_FIELD_DEPTH = 16;

/** The names of the fields that an error had before it was stored, and that were no plain data. */
export const leftOutFields = new WeakMap<Error, readonly string[]>();

/**
 * What a store keeps behind `ErrorFields`: the own fields that are plain data, the built-in class,
 * and the names of the other fields. Nothing for an error without all these. Earlier releases pass
 * over these parts.
 */
export function storedErrorParts(error: Error): readonly unknown[] {
  const fields = Object.fromEntries(plainFieldsOf(error));
  const names = [...ownFieldsOf(error).map(([key]) => key), ...(leftOutFields.get(error) ?? [])];
  const builtIn = ERROR_CLASSES.find((each) => error instanceof each);
  if (builtIn === undefined && names.length === 0) return [];
  return [fields, builtIn?.name, [...new Set(names)].filter((key) => !Object.hasOwn(fields, key))];
}

/** Errors of libraries hold sockets and functions, which must not keep an error from its store. */
export function plainFieldsOf(error: Error): readonly (readonly [string, unknown])[] {
  const plain = new Set<object>();
  return ownFieldsOf(error).filter(([, value]) => isPlainData(value, 0, plain));
}

/** The fields that `ErrorFields` lacks. Getters do not run. */
function ownFieldsOf(error: Error): readonly (readonly [string, unknown])[] {
  const known = ['name', 'message', 'stack', 'cause', '__proto__'];
  if (errorFields(error).code !== undefined) known.push('code');
  return Object.entries(Object.getOwnPropertyDescriptors(error))
    .filter(([key, field]) => 'value' in field && (field.enumerable || key === 'errors'))
    .filter(([key]) => !known.includes(key))
    .map(([key, { value }]) => [key, value]);
}

/** `plain` has the objects that have passed, so that a shared one is looked at once. */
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
  if (isBytes(value) || isDate(value)) return [];
  if (isMap(value)) return [...value.keys(), ...value.values()];
  if (isSet(value)) return [...value];
  return isError(value) ? [value.cause, ...ownFieldsOf(value).map(([, field]) => field)] : null;
}
