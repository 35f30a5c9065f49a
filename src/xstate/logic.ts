/** Marks of logic, actions and guards, where XState has no documented ones. */
import type {
  AnyActorLogic,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateNode,
  EventObject,
} from 'xstate';
import { fieldsOf } from '../fields.ts';

/** XState stops an actor that gets this event. `stop` does so for a root actor only. */
export const STOP_EVENT = 'xstate.stop';

/** The event of the start, for which nobody could choose a name. */
export const INIT_EVENT = 'xstate.init';

/** Begins the type of each event of an unnamed `after`; the rest has the delay and the state. */
export const AFTER_PREFIX = 'xstate.after.';

/** Begins the `src` of logic that is written into a state. */
export const INLINE_PREFIX = 'xstate.invoke.';

/** The logic of `fromPromise` alone ends at this event, which its promise sends to the actor. */
export function endsByValue({ transition }: AnyActorLogic): boolean {
  return endsAt(transition, { type: 'xstate.promise.resolve' });
}

/** The logic of `fromObservable` and `fromEventObservable` alone ends at this event. */
export function endsByCompletion({ transition }: AnyActorLogic): boolean {
  return endsAt(transition, { type: 'xstate.observable.complete' });
}

function endsAt(transition: AnyActorLogic['transition'], event: EventObject): boolean {
  try {
    // A callback has no state for this actor, and throws.
    return transition({ status: 'active' }, event, { self: {} } as AnyActorScope).status === 'done';
  } catch {
    return false;
  }
}

/** A minifier renames everything in the transition of `fromCallback`, but for its fields. */
export function hasReceivers({ transition }: AnyActorLogic): boolean {
  return /\.receivers\b.*\.dispose\b/s.test(String(transition));
}

/** Whether XState itself tells a parent with this event of a step or the end of a child. */
export function isFromChild({ type }: EventObject): boolean {
  return /^xstate\.(done\.actor|error\.actor|snapshot)\./.test(type);
}

/** `can` also says no to an event that a state takes without doing anything. */
export function hasTransition(
  snapshot: AnyMachineSnapshot,
  event: Parameters<AnyMachineSnapshot['can']>[0],
): boolean {
  return snapshot.machine.getTransitionData(snapshot, event).length > 0;
}

/** The states whose transitions the event would take. It runs their guards. */
export function transitionSourcesOf(
  snapshot: AnyMachineSnapshot,
  event: EventObject,
): readonly AnyStateNode[] {
  const enabled: readonly { source: AnyStateNode }[] = snapshot.machine.getTransitionData(
    snapshot,
    event,
  );
  return enabled.map(({ source }) => source);
}

/** The child of a `spawnChild` action: a name, or the logic itself. Null for other actions. */
export function spawnedBy(action: unknown): { readonly src: unknown; readonly id: unknown } | null {
  if (typeof action !== 'function' || Reflect.get(action, 'type') !== 'xstate.spawnChild') {
    return null;
  }
  return { src: Reflect.get(action, 'src'), id: Reflect.get(action, 'id') };
}

/**
 * A guard that reads the whole snapshot, in the way of XState's own `stateIn`. An ordinary guard
 * gets only the context and the event. XState calls `check` in place of the function.
 */
export function snapshotGuard(
  name: string,
  check: (snapshot: AnyMachineSnapshot, args: { readonly event: unknown }) => boolean,
): () => boolean {
  const guard = (): boolean => {
    throw new TypeError(
      `${name}() cannot be called: use it as a guard, or in and(), or() or not()`,
    );
  };
  return Object.assign(Object.defineProperty(guard, 'name', { value: name }), { check });
}

/** The guards inside `and`, `or` and `not`. Null for other guards. */
export function guardsIn(guard: unknown): readonly unknown[] | null {
  const guards = fieldsOf(guard).guards;
  return Array.isArray(guards) ? guards : null;
}

/**
 * Whether only XState itself makes events of this type. From outside, such an event would end a
 * delay or an invocation that has not ended. `xstate.route` is meant to be sent.
 */
export function isInternalEvent(type: string): boolean {
  return type.startsWith('xstate.') && type !== 'xstate.route';
}
