/**
 * Names the queues in which deferred events wait if their entity's record has no room for them
 * (`maxDeferred`). A queue consists of inbox rows with the entity's key and the kind `KIND//TYPE`.
 * Polls and relays skip such rows, as they skip those of feeds.
 */
import type { StoredDeferrals } from './entity-record.ts';

/**
 * The type of the queue for events that were refused after their deferral ended, and have yet to
 * become dead letters. It cannot collide with a real event type, because no state can defer a type
 * that begins with `xstate.`.
 */
export const REFUSED_QUEUE = 'xstate.refused';

/** The column `kind` of a queue's rows. Names of kinds and feeds have no slash, so it is unique. */
export function deferredQueueOf(kind: string, type: string): string {
  return `${kind}//${type}`;
}

export function isDeferredQueue(kind: string): boolean {
  return kind.includes('//');
}

/**
 * For each event type, how many of an entity's deferred events wait in the store, as the field
 * `overflow` of a snapshot.
 */
export function overflowIn(stored: StoredDeferrals | undefined): {
  readonly overflow?: Readonly<Record<string, number>>;
} {
  const queued = stored?.queued?.filter(([type]) => type !== REFUSED_QUEUE);
  return queued?.length ? { overflow: Object.fromEntries(queued) } : {};
}
