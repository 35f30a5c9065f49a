/** Copies and merges what a page sends. A mistake of the page becomes a `bad_request`. */
import { fieldsOf } from '../fields.ts';
import { AskError } from './ask-error.ts';
import { unchanged } from './json.ts';
import { reusing } from './snapshot.ts';

export type Merge = (waiting: object, next: object) => object | undefined;

/**
 * Copies the body, so that each retry sends the same data even if the page mutates its object. The
 * copy is frozen, since the page sees it in `pending`.
 *
 * @throws AskError
 */
export function copyOf(body: object): { readonly event?: object } {
  try {
    return reusing(null, JSON.parse(JSON.stringify(body, unchanged)));
  } catch (cause) {
    throw badRequest(cause);
  }
}

/** The event that replaces both, or undefined if both must be sent. @throws AskError */
export function merged(waiting: object | undefined, next: object, merge: Merge) {
  const { type } = fieldsOf(next);
  if (!waiting || fieldsOf(waiting).type !== type) return undefined;
  let event: unknown;
  try {
    event = merge(waiting, next);
  } catch (cause) {
    throw badRequest(cause);
  }
  if (event === undefined || fieldsOf(event).type === type) return copyOf({ event }).event;
  throw badRequest(new TypeError('`merge` must return an event of the same type, or undefined'));
}

export function badRequest(cause: unknown): AskError {
  return new AskError({ reason: 'bad_request', delivered: 'no' }, { cause });
}
