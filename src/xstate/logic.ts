/**
 * Recognizes the types of XState's logic, actions and guards by their undocumented traits, where
 * XState offers no documented way.
 */
import type {
  AnyActorLogic,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateNode,
  EventObject,
} from 'xstate';
import { fieldsOf } from '../fields.ts';

/**
 * XState stops an actor that receives this event. The method `stop` works only for a root actor.
 */
export const STOP_EVENT = 'xstate.stop';

/**
 * The type of the event with which XState starts an actor. Applications cannot choose this name.
 */
export const INIT_EVENT = 'xstate.init';

/**
 * The prefix of the event type that XState generates for an `after`. The delay and the state's id
 * follow it.
 */
export const AFTER_PREFIX = 'xstate.after.';

/**
 * The prefix of the `src` that XState generates for logic that is written inline in an `invoke`.
 */
export const INLINE_PREFIX = 'xstate.invoke.';

/**
 * Whether the logic comes from `fromPromise`. Only that logic finishes on the internal event that
 * its resolved promise sends to the actor.
 */
export function endsByValue({ transition }: AnyActorLogic): boolean {
  return endsAt(transition, { type: 'xstate.promise.resolve' });
}

/**
 * Whether the logic comes from `fromObservable` or `fromEventObservable`. Only such logic finishes
 * on the internal event for a completed observable.
 */
export function endsByCompletion({ transition }: AnyActorLogic): boolean {
  return endsAt(transition, { type: 'xstate.observable.complete' });
}

function endsAt(transition: AnyActorLogic['transition'], event: EventObject): boolean {
  try {
    // The logic of `fromCallback` throws here, because it has no internal state for this dummy
    // actor.
    return transition({ status: 'active' }, event, { self: {} } as AnyActorScope).status === 'done';
  } catch {
    return false;
  }
}

/**
 * Whether the logic comes from `fromCallback`, judged by the source code of its `transition`. The
 * pattern matches property names, because a minifier renames everything else.
 */
export function hasReceivers({ transition }: AnyActorLogic): boolean {
  return /\.receivers\b.*\.dispose\b/s.test(String(transition));
}

/**
 * Whether this is one of the events with which XState notifies a parent of a child's new snapshot,
 * completion or failure.
 */
export function isFromChild({ type }: EventObject): boolean {
  return /^xstate\.(done\.actor|error\.actor|snapshot)\./.test(type);
}

/**
 * Whether an active state has an enabled transition for the event. Unlike `snapshot.can`, it is
 * also true for a transition without a target or actions.
 */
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
 * Creates a guard that reads the whole snapshot, as XState's own `stateIn` does. An ordinary guard
 * gets only the context and the event. XState calls the guard's property `check` instead of the
 * function itself.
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
