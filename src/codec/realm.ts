/** Recognises plain data, also from a `vm` context such as Jest's, where `instanceof` fails. */
import { types } from 'node:util';

export { isPlainPrototype } from '../fields.ts';

export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || types.isUint8Array(value);

export const isDate = (value: object): value is Date =>
  value instanceof Date || types.isDate(value);

export const isMap = (value: object): value is ReadonlyMap<unknown, unknown> =>
  value instanceof Map || types.isMap(value);

export const isSet = (value: object): value is ReadonlySet<unknown> =>
  value instanceof Set || types.isSet(value);

/** Whether `await` would treat the object as a promise. */
export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === 'object' &&
  value !== null &&
  'then' in value &&
  typeof value.then === 'function';

/** Whether the value is an async iterable, as async generators and both kinds of streams are. */
export function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}
