/** Reads the parameters of XState's built-in actions, which XState's types do not describe. */
import type { AnyActorRef, EventObject } from 'xstate';
import { fieldsOf } from '../fields.ts';

/**
 * The parameters of a `raise` or `sendTo` with a delay. XState would schedule such an event in
 * memory, where a crash would lose it.
 */
export interface Delayed {
  /** The target of the event. Undefined if the actor sends it to itself. */
  readonly to?: object | undefined;
  readonly id?: string | undefined;
  readonly event: EventObject;
  readonly delay: number;
}

export function isDelayed(params: unknown): params is Delayed {
  return typeof fieldsOf(params).delay === 'number';
}

/**
 * Returns the name of the delay in a `raise` or `sendTo` action, as written in the machine. Returns
 * null if the action has no named delay.
 */
export function delayNameOf(action: unknown): string | null {
  if (typeof action !== 'function') return null;
  const [type, delay] = [Reflect.get(action, 'type'), Reflect.get(action, 'delay')];
  const isSending = type === 'xstate.raise' || type === 'xstate.sendTo';
  return isSending && typeof delay === 'string' ? delay : null;
}

/** Negative and infinite delays are valid: a deadline may have passed, or may not exist. */
export function isValidDelay(delay: unknown): delay is number {
  return typeof delay === 'number' && !Number.isNaN(delay);
}

/** Whether XState has thrown this error for a `sendParent` in a machine without a parent. */
export function lacksParent(error: unknown): boolean {
  return String(fieldsOf(error).message).startsWith("Unable to send event to actor '#_parent'");
}

/**
 * Whether these are the parameters of a `sendTo`, whose target may be outside the entity's stored
 * actors. The parameters of a `raise` have no target.
 */
export function isSent(
  params: unknown,
): params is { readonly to: unknown } & Pick<Delayed, 'event'> {
  return fieldsOf(params).to !== undefined;
}

/** Returns the event type in the parameters of a `raise` action. */
export function raisedType(params: unknown): string {
  return String(fieldsOf(fieldsOf(params).event).type);
}

/**
 * Returns the id of the delayed event in the parameters of a `cancel` action. Code that schedules
 * delayed events in place of XState must also cancel them.
 */
export function cancelledId(params: unknown): string | null {
  const id = fieldsOf(params).sendId;
  return id === undefined ? null : String(id);
}

/**
 * Returns the child in the parameters of a `spawnChild` without an id, and otherwise null. XState
 * lists all such children under one key, so each replaces the previous one.
 */
export function unnamedChild(params: unknown): AnyActorRef | null {
  const { id, actorRef } = fieldsOf(params);
  return id === undefined && actorRef !== undefined ? (actorRef as AnyActorRef) : null;
}

/**
 * Takes the parameters of a `spawnChild`, and returns the actor's name if the machine has no logic
 * with that name, and otherwise null. XState itself only prints a warning in that case.
 */
export function missingLogic(params: unknown): string | null {
  const { src, actorRef } = params as { readonly src: string; readonly actorRef?: AnyActorRef };
  return actorRef === undefined ? src : null;
}

/**
 * Returns the child that a `stopChild` action stops, or null. The parameter of that action is the
 * child itself.
 */
export function stoppedChild(params: unknown): AnyActorRef | null {
  return params instanceof Object && Object.hasOwn(params, 'logic')
    ? (params as AnyActorRef)
    : null;
}

/** The name of the actor, if this action is a `spawnChild` that names one. */
export function spawnedNameOf(action: unknown): string | null {
  const src: unknown = typeof action === 'function' && Reflect.get(action, 'src');
  return typeof src === 'string' ? src : null;
}

/** The arguments of one of XState's own actions, any of which may be a callback. */
export function argumentsOf(action: unknown): readonly unknown[] {
  if (typeof action !== 'function' || !('resolve' in action)) return [];
  return [...Object.values(action), ...Object.values(fieldsOf(fieldsOf(action).assignment))];
}

export function isEnqueue(action: unknown): boolean {
  return fieldsOf(action).type === 'xstate.enqueueActions';
}

export function isAssign(action: unknown): boolean {
  return fieldsOf(action).type === 'xstate.assign';
}

/** The guards that an `and`, `or` or `not` combines. */
export function operandsOf(guard: unknown): readonly unknown[] {
  const { guards } = fieldsOf(guard);
  return Array.isArray(guards) ? guards : [];
}
