/** The headers of an envelope, which travel beside its data. */
import { InvalidEnvelopeError, ReservedHeaderError } from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';

export type Headers = Readonly<Record<string, string>>;

/**
 * The header with the key of a request. All other header names with the prefix `x-clstr-` are
 * refused.
 */
export const KEY_HEADER = 'x-clstr-key';

/** The most UTF-8 bytes for one UTF-16 unit. */
export const MAX_UTF8_BYTES = 3;

const RESERVED_PREFIX = 'x-clstr-';

/**
 * A headers object with an empty prototype, so that a lookup finds only headers that were set.
 * `Object.create(null)` would make V8 use a dictionary, which costs microseconds per request.
 */
class OwnHeaders {
  [name: string]: string;
}
Reflect.deleteProperty(OwnHeaders.prototype, 'constructor');
Object.freeze(Object.setPrototypeOf(OwnHeaders.prototype, null));

const NONE: Headers = Object.freeze(new OwnHeaders());

/** Frozen headers with only a key, as in most requests. Reuse saves freezing and checking them. */
const keyHeadersCache = new Map<string, Headers>();

function keyHeaders(key: string): Headers {
  const known = keyHeadersCache.get(key);
  if (known !== undefined) return known;
  const headers = new OwnHeaders();
  headers[KEY_HEADER] = key;
  Object.freeze(headers);
  if (key.length > SHARDING.maxKnownKeyLength || !key.isWellFormed()) return headers;
  if (keyHeadersCache.size >= SHARDING.maxKnownKeys) keyHeadersCache.clear();
  keyHeadersCache.set(key, headers);
  return headers;
}

/** A frozen copy. A lookup finds only headers that were set. @throws InvalidEnvelopeError */
export function copyHeaders(headers: Headers | undefined): Headers {
  if (headers === undefined) return NONE;
  // Already a frozen copy.
  if (headers instanceof OwnHeaders) return headers;
  if (typeof headers !== 'object' || headers === null) {
    throw new InvalidEnvelopeError('the headers must be an object', headers);
  }
  return Object.freeze(ownCopy(headers));
}

/**
 * Reads headers from a received message: the key, if any, then alternating names and values from
 * index `from`. An odd element at the end holds the extras, and is skipped.
 */
export function headersFromList(key: unknown, list: readonly unknown[], from: number): Headers {
  if (list.length <= from + 1) return typeof key === 'string' ? keyHeaders(key) : NONE;
  const headers = new OwnHeaders();
  if (typeof key === 'string') headers[KEY_HEADER] = key;
  for (let at = from; at + 1 < list.length; at += 2) {
    headers[String(list[at])] = String(list[at + 1]);
  }
  return Object.freeze(headers);
}

function ownCopy(headers: Headers): OwnHeaders {
  const copy = new OwnHeaders();
  for (const name of Object.keys(headers)) copy[name] = headers[name] ?? '';
  return copy;
}

/** Adds the key to the headers. @throws ReservedHeaderError if the headers hold another key */
export function headersWithKey(headers: Headers | undefined, key: string): Headers {
  if (headers === undefined) return keyHeaders(key);
  const given = headers[KEY_HEADER];
  if (given !== undefined && given !== key) throw new ReservedHeaderError(KEY_HEADER);
  const copy = ownCopy(headers);
  copy[KEY_HEADER] = key;
  return Object.freeze(copy);
}

/** @throws ReservedHeaderError, InvalidEnvelopeError */
export function checkHeaders(headers: Headers): void {
  if (keyHeadersCache.get(headers[KEY_HEADER] ?? '') === headers) return;
  const names = Object.keys(headers);
  if (names.length > SHARDING.maxHeaders) {
    throw beyondLimit(`there are ${names.length} headers`, SHARDING.maxHeaders);
  }
  let length = 0;
  for (const name of names) {
    const value: unknown = headers[name];
    if (isReserved(name)) throw new ReservedHeaderError(name);
    if (name === '' || !name.isWellFormed())
      throw new InvalidEnvelopeError('a header name must be a well-formed, non-empty string');
    if (typeof value !== 'string' || !value.isWellFormed()) {
      throw new InvalidEnvelopeError(
        `the header ${JSON.stringify(name)} must be a well-formed string`,
      );
    }
    length += name.length + value.length;
  }
  // Most headers are too short to need a count of their bytes.
  if (MAX_UTF8_BYTES * length <= SHARDING.maxHeaderBytes) return;
  const bytes = Buffer.byteLength(names.map((name) => `${name}${headers[name]}`).join(''));
  if (bytes <= SHARDING.maxHeaderBytes) return;
  throw beyondLimit(`the headers have ${bytes} bytes`, SHARDING.maxHeaderBytes);
}

/**
 * Refuses a key that no envelope can carry, before hashing, which takes a hundred times as long.
 *
 * @throws InvalidEnvelopeError
 */
export function checkKeyLength(key: string): void {
  if (typeof key !== 'string' || key.length <= SHARDING.maxHeaderBytes) return;
  const bytes = Buffer.byteLength(KEY_HEADER) + Buffer.byteLength(key);
  throw beyondLimit(`the headers have ${bytes} bytes`, SHARDING.maxHeaderBytes);
}

/** The error for a part of an envelope that is beyond its limit. */
export function beyondLimit(part: string, max: number): InvalidEnvelopeError {
  return new InvalidEnvelopeError(`${part}, and the limit is ${max}`);
}

function isReserved(name: string): boolean {
  if (name === KEY_HEADER) return false;
  return name.slice(0, RESERVED_PREFIX.length).toLowerCase() === RESERVED_PREFIX;
}
