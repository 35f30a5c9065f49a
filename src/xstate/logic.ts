/** Marks of logic, actions and guards, where XState has no documented ones. */
import type { AnyActorLogic, AnyMachineSnapshot } from 'xstate';

/** XState stops an actor that gets this event. `stop` does so for a root actor only. */
export const STOP_EVENT = 'xstate.stop';

/** The event of the start, for which nobody could choose a name. */
export const INIT_EVENT = 'xstate.init';

/** Begins the type of each event of an unnamed `after`; the rest has the delay and the state. */
export const AFTER_PREFIX = 'xstate.after.';

/** Begins the `src` of logic that is written into a state. */
export const INLINE_PREFIX = 'xstate.invoke.';

/** The text of the transition is the only mark that XState leaves on the logics of a creator. */
export function isMadeLike(logic: AnyActorLogic, sample: AnyActorLogic): boolean {
  return String(logic.transition) === String(sample.transition);
}

/** The logic of `fromPromise` alone ends at this event, which its promise sends to the actor. */
export function endsByValue({ transition }: AnyActorLogic): boolean {
  try {
    const event = { type: 'xstate.promise.resolve', data: null };
    // A callback has no state for this actor, and throws.
    return transition({ status: 'active' }, event, Object({ self: {} })).status === 'done';
  } catch {
    return false;
  }
}

/** `can` also says no to an event that a state takes without doing anything. */
export function hasTransition(
  snapshot: AnyMachineSnapshot,
  event: Parameters<AnyMachineSnapshot['can']>[0],
): boolean {
  return snapshot.machine.getTransitionData(snapshot, event).length > 0;
}

/** The child of a `spawnChild` action: a name, or the logic itself. Null for other actions. */
export function spawnedBy(action: unknown): { readonly src: unknown } | null {
  if (typeof action !== 'function' || Reflect.get(action, 'type') !== 'xstate.spawnChild') {
    return null;
  }
  return { src: Reflect.get(action, 'src') };
}

/** The guards inside `and`, `or` and `not`. Null for other guards. */
export function guardsIn(guard: unknown): readonly unknown[] | null {
  const guards: unknown = Reflect.get(Object(guard), 'guards');
  return Array.isArray(guards) ? guards : null;
}
