/**
 * The id by which an entity recognises a repeated request. Ids are stored and sent between nodes,
 * and their spelling says which of three types they are:
 *
 * - `once`: `=` and the caller's idempotency key.
 * - `format1`: the key of a message from a record of format 1, which contains `#`.
 * - `call`: generated for one call, and repeated only by the caller's node. It has neither sign.
 */
type RequestIdType = 'once' | 'format1' | 'call';

export function sortOfId(id: string): RequestIdType {
  if (id.startsWith('=')) return 'once';
  return id.includes('#') ? 'format1' : 'call';
}

export function isOnce(id: string): boolean {
  return sortOfId(id) === 'once';
}

/**
 * Whether the stored reply for this request id must outlast its call. Such replies are kept in the
 * table of answers.
 */
export function isPersistent(id: string): boolean {
  return sortOfId(id) !== 'call';
}

export function onceId(idempotencyKey: string): string {
  return `=${idempotencyKey}`;
}

/** Extracts the caller's idempotency key from a request id that `onceId` has built. */
export function idempotencyKeyOf(id: string): string {
  return id.slice(1);
}
