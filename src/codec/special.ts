/** Builds values which MessagePack does not know from their parts. */

import { nestedFieldsIn, nestedFieldsOf, withNested } from '../errors/nested.ts';
import { ERROR_CLASSES, ERROR_FIELDS, leftOutFields } from './error-fields.ts';
import { MalformedError } from './malformed.ts';

/** A BigInt above 64 bits. */
export function wideInteger(hex: unknown): bigint {
  const found = typeof hex === 'string' ? /^(-?)([0-9a-f]+)$/.exec(hex) : null;
  if (!found) throw new MalformedError('a BigInt is invalid');
  const size = BigInt(`0x${found[2]}`);
  return found[1] === '-' ? -size : size;
}

/** Rebuilds the error of a message. */
export function errorOf(parts: readonly unknown[]): Error {
  return withNested(bareErrorOf(parts), nestedFieldsIn(parts[ERROR_FIELDS]));
}

function bareErrorOf(parts: readonly unknown[]): Error {
  const [name, message, code, given, , , , isSummary] = parts;
  const cause = isSummary === true ? undefined : given;
  if (typeof name !== 'string' || typeof message !== 'string') {
    throw new MalformedError('an error has no name or message');
  }
  const error = new Error(message, cause === undefined ? undefined : { cause });
  // Not enumerable, as in an error made by this process.
  Object.defineProperty(error, 'name', { value: name, configurable: true, writable: true });
  return code === undefined ? error : Object.assign(error, { code });
}

/** Rebuilds a stored error, including the fields and the class from `storedErrorParts`. */
export function storedErrorOf(parts: readonly unknown[]): Error {
  const [fields, className, leftOut, isSummary] = parts.slice(ERROR_FIELDS);
  // Only the form of a message has this part. A posted event is stored in that form.
  if (isSummary !== undefined) return errorOf(parts);
  const error = bareErrorOf(parts);
  const builtIn = ERROR_CLASSES.find(({ name }) => name === className);
  if (builtIn) Object.setPrototypeOf(error, builtIn.prototype);
  if (Array.isArray(leftOut) && leftOut.length > 0) leftOutFields.set(error, leftOut.map(String));
  if (typeof fields !== 'object' || fields === null) return error;
  const named = { ...fields, name: builtIn === AggregateError ? builtIn.name : error.name };
  const nested = nestedFieldsOf(named);
  for (const [key, value] of Object.entries(fields)) {
    const enumerable = nested === null || !Object.hasOwn(nested, key);
    Object.defineProperty(error, key, { value, enumerable, configurable: true, writable: true });
  }
  return withNested(error, nested);
}
