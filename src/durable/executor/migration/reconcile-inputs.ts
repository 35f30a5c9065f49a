/**
 * Uses the input of a stored child actor to find the `invoke` that it belongs to. This is needed
 * when a record is restored with a changed machine that invokes the same actor in several places.
 * The old machine is not stored, but the child's input is, and it often matches only one `invoke`.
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
 * Whether the `input` of this `invoke` equals the stored input of the running actor; null if that
 * cannot be determined. If `input` is a function, it is called with `state.context`, the context of
 * the parent machine. Without `state`, the result for a function is null.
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
  // Call the input function with the stored context. Its original arguments `event` and `self` are
  // not stored, so pass getters that throw. If the function reads either, return null (unknown).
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
