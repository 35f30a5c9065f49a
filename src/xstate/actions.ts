/** Parameters of the actions that XState brings along. Its types leave them open. */
import type { AnyActorRef, EventObject } from 'xstate';
import { fieldsOf } from '../fields.ts';

/** Of `raise` and `sendTo`: XState would plan the event itself, and forget it in a crash. */
export interface Delayed {
  /** Undefined: the actor itself. */
  readonly to?: object | undefined;
  readonly id?: string | undefined;
  readonly event: EventObject;
  readonly delay: number;
}

export function isDelayed(params: unknown): params is Delayed {
  return typeof fieldsOf(params).delay === 'number';
}

/** The name of the delay of a `raise` or `sendTo` as it is written; null if it names none. */
export function delayNameOf(action: unknown): string | null {
  if (typeof action !== 'function') return null;
  const [type, delay] = [Reflect.get(action, 'type'), Reflect.get(action, 'delay')];
  const isSending = type === 'xstate.raise' || type === 'xstate.sendTo';
  return isSending && typeof delay === 'string' ? delay : null;
}

/** Whether XState has thrown this error for a `sendParent` in a machine without a parent. */
export function lacksParent(error: unknown): boolean {
  return String(fieldsOf(error).message).startsWith("Unable to send event to actor '#_parent'");
}

/** Of `sendTo`: the target may be outside of the stored actors. `raise` has none. */
export function isSent(
  params: unknown,
): params is { readonly to: unknown } & Pick<Delayed, 'event'> {
  return fieldsOf(params).to !== undefined;
}

/** Returns the event type in the parameters of a `raise` action. */
export function raisedType(params: unknown): string {
  return String(fieldsOf(fieldsOf(params).event).type);
}

/** Of `cancel`: who plans delayed events has to take them back, too. */
export function cancelledId(params: unknown): string | null {
  const id = fieldsOf(params).sendId;
  return id === undefined ? null : String(id);
}

/** Of `spawnChild` without an id. XState keeps each such child in the place of the one before. */
export function unnamedChild(params: unknown): AnyActorRef | null {
  const { id, actorRef } = fieldsOf(params);
  return id === undefined && actorRef !== undefined ? (actorRef as AnyActorRef) : null;
}

/** Of `spawnChild`: the name for which the machine has no logic, else null. XState only warns. */
export function missingLogic(params: unknown): string | null {
  const { src, actorRef } = params as { readonly src: string; readonly actorRef?: AnyActorRef };
  return actorRef === undefined ? src : null;
}

/** Of `stopChild`, whose parameter is the child itself. */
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

export function isAssign(action: unknown): boolean {
  return fieldsOf(action).type === 'xstate.assign';
}

/** The guards that an `and`, `or` or `not` combines. */
export function operandsOf(guard: unknown): readonly unknown[] {
  const { guards } = fieldsOf(guard);
  return Array.isArray(guards) ? guards : [];
}
