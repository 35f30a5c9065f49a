/** Builds values which MessagePack does not know from their parts. */
import { ERROR_CLASSES, ERROR_FIELDS, leftOutFields } from './error-fields.ts';
import { MalformedError } from './malformed.ts';

/** A BigInt above 64 bits. */
export function wideInteger(hex: unknown): bigint {
  const found = typeof hex === 'string' ? /^(-?)([0-9a-f]+)$/.exec(hex) : null;
  if (!found) throw new MalformedError('a BigInt is invalid');
  const size = BigInt(`0x${found[2]}`);
  return found[1] === '-' ? -size : size;
}

export function errorOf([name, message, code, cause]: readonly unknown[]): Error {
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
  const error = errorOf(parts);
  const [fields, className, leftOut] = parts.slice(ERROR_FIELDS);
  const builtIn = ERROR_CLASSES.find(({ name }) => name === className);
  if (builtIn) Object.setPrototypeOf(error, builtIn.prototype);
  if (Array.isArray(leftOut) && leftOut.length > 0) leftOutFields.set(error, leftOut.map(String));
  if (typeof fields !== 'object' || fields === null) return error;
  for (const [key, value] of Object.entries(fields)) {
    const enumerable = key !== 'errors' || builtIn !== AggregateError;
    Object.defineProperty(error, key, { value, enumerable, configurable: true, writable: true });
  }
  return error;
}
