/**
 * The id by which an entity recognises a repeated request. Ids are stored and sent between nodes,
 * and their spelling says which of three types they are:
 *
 * - `once`: `=` and the caller's idempotency key.
 * - `format1`: the key of a message from a record of format 1, which contains `#`.
 * - `call`: generated for one call, and repeated only by the caller's node. It has no `=` or `#`.
 */
type RequestIdType = 'once' | 'format1' | 'call';

export function typeOfId(id: string): RequestIdType {
  if (id.startsWith('=')) return 'once';
  return id.includes('#') ? 'format1' : 'call';
}

export function isOnce(id: string): boolean {
  return typeOfId(id) === 'once';
}

/**
 * Whether the reply to this request must be kept after its call has ended, because the request may
 * be repeated much later. Such replies are stored in their own table, outside the record.
 */
export function isPersistent(id: string): boolean {
  return typeOfId(id) !== 'call';
}

export function onceId(idempotencyKey: string): string {
  return `=${idempotencyKey}`;
}

/** Extracts the caller's idempotency key from a request id that `onceId` has built. */
export function idempotencyKeyOf(id: string): string {
  return id.slice(1);
}
