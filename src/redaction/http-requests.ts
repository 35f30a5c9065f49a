/**
 * The errors and responses of HTTP clients such as axios carry their request. Its body is a string
 * or bytes by then, in which no field name marks a password, so the request is left out whole.
 */
import { isError } from '../errors/short-text.ts';
import { fieldsOf } from '../fields.ts';
import { redactedText } from './redacted-text.ts';

const REQUEST_FIELDS = ['config', 'request', 'req', 'options'];
/** Bounds the walk along causes, which may form a cycle. */
const MAX_CAUSES = 8;

export function isResponse(value: object): boolean {
  return 'headers' in value && ('status' in value || 'statusCode' in value);
}

/** Whether this field of an error or a response holds the request. */
export function isRequest(name: string, value: unknown): value is object {
  if (!REQUEST_FIELDS.includes(name) || typeof value !== 'object' || value === null) return false;
  return 'headers' in value || ('method' in value && ('url' in value || 'path' in value));
}

/** The method and the URL of a request. */
export function requestLine(request: object): object {
  const { method, url } = fieldsOf(request);
  return { ...(typeof method === 'string' && { method }), ...(typeof url === 'string' && { url }) };
}

/**
 * Prepares a thrown value for a log that prints all fields. If it or a cause carries a request, the
 * result is a copy with the stack, the causes and the primitive fields. Otherwise it is the value.
 */
export function withoutRequests(
  thrown: unknown,
  isSecret: (name: string) => boolean,
  depth = 0,
): unknown {
  if (typeof thrown !== 'object' || thrown === null || depth > MAX_CAUSES) return thrown;
  const fields = fieldsOf(thrown);
  const { cause, errors, response } = fields;
  const causes = [cause, ...(Array.isArray(errors) && depth === 0 ? errors : [])];
  const copies = causes.map((each) => withoutRequests(each, isSecret, depth + 1));
  const hasRequest = [fields, fieldsOf(response)].some((part) =>
    REQUEST_FIELDS.some((name) => isRequest(name, part[name])),
  );
  if (!hasRequest && copies.every((copy, at) => copy === causes[at])) return thrown;
  const { name, message, stack } = fields;
  const kept = Object.entries({ ...fields, name, message, stack }).flatMap(([key, value]) => {
    if (typeof value === 'string') return [[key, redactedText(value, isSecret)]];
    return typeof value === 'number' || typeof value === 'boolean' ? [[key, value]] : [];
  });
  const [copiedCause, ...copiedErrors] = copies;
  return Object.assign(
    isError(thrown) ? new Error() : {},
    Object.fromEntries(kept.filter(([key]) => !isSecret(String(key)))),
    copiedCause !== undefined && { cause: copiedCause },
    copiedErrors.length > 0 && { errors: copiedErrors },
  );
}
