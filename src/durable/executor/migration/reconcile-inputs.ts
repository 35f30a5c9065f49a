/**
 * Distinguishes the invokes of one actor by their inputs. A record does not contain the machine
 * that wrote it, but it has the input of running code, which often shows which `invoke` started it.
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
 * Whether the `invoke` would produce the running actor's stored input; null if that is unknown.
 * Without `state`, no application function is called.
 */
export function givesInput(
  { input }: Definition,
  actor: StoredActor,
  state?: Pick<StoredActor, 'context'>,
): boolean | null {
  // Only invoked code keeps its input, and only while it runs.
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
