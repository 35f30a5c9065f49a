/**
 * The id by which an entity recognises a repeated request. Ids are stored and sent between nodes,
 * and their spelling says which of three types they are:
 *
 * - `once`: `=` followed by the caller's idempotency key, such as `=pay-17`.
 * - `format1`: contains `#`. It is the id of a message between entities that an old release left in
 *   the sender's record (storage format 1). `returnedCreationId` has this form too.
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
 * be repeated much later. That applies to a request with an idempotency key, and to a message that
 * an old release left in its sender's record (storage format 1). Such replies are stored in their
 * own table, outside the record.
 */
export function isPersistent(id: string): boolean {
  return typeOfId(id) !== 'call';
}

export function onceId(idempotencyKey: string): string {
  return `=${idempotencyKey}`;
}

/**
 * The request id of a refused creation that the parent sends back. It cannot collide with an id
 * that is built from a caller's idempotency key.
 */
export function returnedCreationId(life: string, id: string): string {
  return `${forwardedId({ life, id })}#returned`;
}

/** Extracts the caller's idempotency key from a request id that `onceId` has built. */
export function idempotencyKeyOf(id: string): string {
  return id.slice(1);
}

/**
 * The id under which other entities know a forwarded request: `<generation id>/<original id>`.
 *
 * The original id is URI-encoded to escape `=` and `#`. An id that starts with `=` or contains `#`
 * makes the receiver keep the reply long after the call, to detect duplicates.
 * A forwarded request does not need that.
 */
export function forwardedId({ life, id }: { readonly life: string; readonly id: string }): string {
  return `${life}/${encodeURIComponent(id)}`;
}

/**
 * The prefix of the request ids of `reopen`. The stored replies to these requests do not expire
 * after `onceForMs`, as other replies do.
 */
export const REOPENING = '=chartmesh.reopen/';
