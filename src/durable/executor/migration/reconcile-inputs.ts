/**
 * When a machine invokes the same actor in several places, this module helps to find which `invoke`
 * started a stored child. The old machine is not stored, but the child's input is, and it often
 * matches only one `invoke`.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StateNode } from '../../../xstate/machines.ts';
import type { StoredActor } from '../../record/entity-record.ts';

type Definition = StateNode['invoke'][number];

/** Whether the input is a constant, and so is the same each time its state is entered. */
export function hasFixedInput({ input }: Definition): boolean {
  return typeof input !== 'function';
}

/**
 * Whether the `input` of this `invoke` equals the stored input of the running actor. Returns null
 * if that cannot be determined. An input function needs the parent's context, which is passed as
 * `state`. Without `state`, the function is not called, and the result is null.
 */
export function givesInput(
  { input }: Definition,
  actor: StoredActor,
  state?: Pick<StoredActor, 'context'>,
): boolean | null {
  // Only a promise, callback, observable or step has its input stored, and only while it runs.
  // These actors can be recognised by the idempotency `key` in their snapshot.
  if (actor.status !== 'active' || actor.key === undefined) return null;
  if (typeof input !== 'function') return isDeepStrictEqual(input, actor.input);
  if (state === undefined) return null;
  // Call the input function with the stored context, and make its arguments `event` and `self`
  // throw when read. The event that entered the state is not stored, so a function that needs it
  // cannot reproduce the input, and the result is null.
  const unknown = { get: unknowable };
  const args = Object.defineProperties({ ...state }, { event: unknown, self: unknown });
  try {
    return isDeepStrictEqual(Reflect.apply(input, undefined, [args]), actor.input);
  } catch {
    return null;
  }
}

function unknowable(): never {
  throw new Error('only the context is stored');
}
