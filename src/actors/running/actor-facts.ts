/** Facts about an actor for which XState has no public method. */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyTransitionDefinition,
  getNextTransitions,
  isMachineSnapshot,
} from 'xstate';
import { logicOf, phaseOf } from '../../xstate/actors.ts';
import { restAfter } from '../../xstate/eventless.ts';
import { endsByValue, hasTransition, STOP_EVENT } from '../../xstate/logic.ts';
import { isPlanning } from '../../xstate/systems.ts';

type Event = Parameters<AnyMachineSnapshot['can']>[0];

/**
 * Whether the message is an event that may be sent to an XState actor. XState's stop event is
 * refused, because only the actor's owner or `ref.stop()` may stop an actor.
 */
export function isEvent(message: unknown): message is { readonly type: string; replyTo?: unknown } {
  const type: unknown =
    typeof message === 'object' && message !== null && Reflect.get(message, 'type');
  return typeof type === 'string' && type !== STOP_EVENT;
}

/**
 * Returns an error if a machine has ignored an event, so that an ask can fail immediately. Returns
 * null if an answer may still come. Call this after `actor.send(event)`; `first` is the earlier
 * snapshot.
 *
 * An answer may still come if the event matched a transition, which may have forwarded it or kept
 * its `replyTo`. It may also come from logic other than a machine, which may keep any event. Guards
 * are evaluated again, and must be pure, as XState demands.
 *
 * `takes` decides which transitions count. By default all do, because an entity replies
 * automatically to each event that matches a transition.
 */
export function droppedEvent(
  actor: AnyActorRef,
  first: unknown,
  event: Event,
  takes = hasTransition,
): Error | null {
  if (!isMachineSnapshot(first)) return null;
  const rest = restAfter(first);
  // XState repeats the old snapshot when an event changes nothing.
  if (rest === undefined && actor.getSnapshot() !== first) return null;
  if (rest && rest.status !== 'active')
    return new TypeError(`the machine has ended before it could take "${event.type}"`);
  const before = rest ?? first;
  if (takes(before, event) || getNextTransitions(before).some(isActingAlways)) return null;
  // An actor that has not started queues its events, so a reply may still come.
  if (phaseOf(actor) === 'unstarted') return null;
  const state = JSON.stringify(before.value);
  const what = `"${event.type}" in its state ${state}`;
  if (hasTransition(before, event)) return new TypeError(`the machine ignores ${what}`);
  const isGuarded = getNextTransitions(before).some(({ eventType }) => eventType === event.type);
  const why = isGuarded ? ', since a guard refuses it' : '';
  return new TypeError(`the machine has no transition for ${what}${why}`);
}

/** Whether the event has an effect. A forbidden transition, without target or actions, has none. */
export function actsOn(snapshot: AnyMachineSnapshot, event: Event): boolean {
  return snapshot.can(event);
}

/**
 * An eventless transition without a target sees every event, and may reply without changing state.
 */
function isActingAlways({ eventType, target, actions }: AnyTransitionDefinition): boolean {
  return eventType === '' && target === undefined && actions.length > 0;
}

/**
 * True while a delayed event or transition is planned, or an invoked or spawned promise is pending,
 * in the actor or its children. Callbacks and observables do not count, since they may never end.
 */
export function hasPendingWork(actor: AnyActorRef): boolean {
  return isPlanning(actor) || hasPromise(actor);
}

export function hasPromise(actor: AnyActorRef): boolean {
  const snapshot = actor.getSnapshot();
  if (snapshot?.status !== 'active') return false;
  if (isPromise(actor, snapshot)) return true;
  const children: Readonly<Record<string, AnyActorRef | undefined>> = snapshot.children ?? {};
  return Object.values(children).some((child) => child !== undefined && hasPromise(child));
}

const known = new WeakMap<AnyActorLogic, boolean>();

function isPromise(actor: AnyActorRef, snapshot: object): boolean {
  const logic = logicOf(actor);
  // Of XState's kinds of logic, only promises and callbacks have no context.
  if (logic === undefined || 'context' in snapshot || !('config' in logic)) return false;
  const isKnown = known.get(logic);
  if (isKnown !== undefined) return isKnown;
  const result = endsByValue(logic);
  known.set(logic, result);
  return result;
}
