/**
 * Names the queues in which deferred events wait if their entity's record has no room for them
 * (`maxDeferred`). A queue consists of inbox rows with the entity's key and the kind `KIND//TYPE`.
 * Polls and relays skip such rows, as they skip those of feeds.
 */
import type { StoredDeferrals } from './entity-record.ts';

/**
 * The type of the queue for released events that were refused, and have yet to become dead letters.
 * No state can defer a type with this prefix.
 */
export const REFUSED_QUEUE = 'xstate.refused';

/** The column `kind` of a queue's rows. Names of kinds and feeds have no slash, so it is unique. */
export function deferredQueueOf(kind: string, type: string): string {
  return `${kind}//${type}`;
}

export function isDeferredQueue(kind: string): boolean {
  return kind.includes('//');
}

/** The lengths of an entity's queues, as readers see them. */
export function overflowIn(stored: StoredDeferrals | undefined): {
  readonly overflow?: Readonly<Record<string, number>>;
} {
  const queued = stored?.queued?.filter(([type]) => type !== REFUSED_QUEUE);
  return queued?.length ? { overflow: Object.fromEntries(queued) } : {};
}
