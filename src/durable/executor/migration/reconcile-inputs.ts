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
 * Whether this `invoke` would give the running actor the input that it has stored. Returns null if
 * that cannot be determined. If the `input` is a function, it is called only if `state` is given.
 */
export function givesInput(
  { input }: Definition,
  actor: StoredActor,
  state?: Pick<StoredActor, 'context'>,
): boolean | null {
  // Only a promise, callback, observable or step has its input stored, and only while it runs.
  // Those are the actors with a `key`.
  if (actor.status !== 'active' || actor.key === undefined) return null;
  if (typeof input !== 'function') return isDeepStrictEqual(input, actor.input);
  if (state === undefined) return null;
  // Make `event` and `self` throw when read. The event that entered the state is not stored, so the
  // result of a function that reads it would prove nothing.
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
