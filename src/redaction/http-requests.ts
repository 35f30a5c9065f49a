/**
 * The errors and responses of HTTP clients such as axios carry their request. Its body is a string
 * or bytes by then, in which no field name marks a password, so the request is left out whole.
 */
import { fieldsOf } from '../fields.ts';

const REQUEST_FIELDS = ['config', 'request', 'req', 'options'];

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
