/**
 * Access to the private parts of an XState actor system: the delivery of events between actors,
 * delayed events, and the ids of actors.
 */
import type { AnyActorRef, AnyActorScope, EventObject } from 'xstate';
import { unsupported } from './unsupported.ts';

export type System = AnyActorScope['system'];

type Relay = (source: AnyActorRef | undefined, target: AnyActorRef, event: EventObject) => void;

const RELAY = '_relay';

/** Delivers an event between two actors. `target.send` would hide the sender from inspectors. */
export function relay(system: System, ...message: Parameters<Relay>): void {
  relayOf(system)(...message);
}

function relayOf(system: System): Relay {
  const found: unknown = Reflect.get(system, RELAY);
  if (typeof found !== 'function') throw unsupported('an actor system without _relay');
  return (...message) => void Reflect.apply(found, system, message);
}

/**
 * Returns a copy of the actor system that passes the events of its actors to `send` instead of
 * delivering them. That is the only place where the events that running code sends can be held
 * back.
 */
export function withRelay(system: System, send: Relay): System {
  relayOf(system);
  return Object.create(system, { [RELAY]: { value: send } });
}

/** The method of XState behind `sendTo`. Its types hide the method. */
interface Target<T> {
  _send(event: T): void;
}

/** XState sends to any object with `_send`, such as the references to actors on other nodes. */
export function isTarget(value: unknown): value is AnyActorRef & Target<unknown> {
  return (
    typeof value === 'object' && value !== null && typeof Reflect.get(value, '_send') === 'function'
  );
}

/**
 * Sends an event in the way that XState's `sendTo` does. A reference then reports a failure as a
 * dead letter instead of throwing.
 */
export function sendTo<T>(target: Target<T>, event: T): void {
  target._send(event);
}

/** A delayed event, or the event of `after`. */
export interface Planned {
  readonly event: string;
  /** Milliseconds since 1970. */
  readonly due: number;
}

/**
 * Returns the delayed events that this actor has scheduled, earliest first. It reads a private
 * field, because no public snapshot says when a delay ends.
 */
export function plannedBy(actor: AnyActorRef): readonly Planned[] {
  return Object.values(actor.system.getSnapshot()._scheduledEvents)
    .filter(({ source }) => source === actor)
    .map(({ event, startedAt, delay }) => ({ event: event.type, due: startedAt + delay }))
    .sort((a, b) => a.due - b.due);
}

/** Whether any actor of the system has scheduled a delayed event. */
export function isPlanning({ system }: AnyActorRef): boolean {
  for (const _id in system.getSnapshot()._scheduledEvents) return true;
  return false;
}

/**
 * Keeps the system from generating these ids. An unnamed child is named after a counter of its
 * process, so a new child could otherwise replace one that was restored from another process.
 */
export function reserveIds(system: System, taken: ReadonlySet<string>): void {
  const next: unknown = Reflect.get(system, '_bookId');
  if (typeof next !== 'function') throw unsupported('an actor system without _bookId');
  Reflect.set(system, '_bookId', () => {
    let id = next();
    while (taken.has(id)) id = next();
    return id;
  });
}

/**
 * Makes `system.get` find exactly these actors. XState registers and unregisters each `systemId`
 * while it computes a transition, and does not undo that if the transition then throws.
 */
export function resetSystemIds(system: System, actors: readonly AnyActorRef[]): void {
  const [remove, add] = [Reflect.get(system, '_unregister'), Reflect.get(system, '_set')];
  if (typeof remove !== 'function' || typeof add !== 'function') {
    throw unsupported('an actor system without _unregister and _set');
  }
  for (const actor of Object.values(system.getAll())) remove(actor);
  for (const actor of actors) {
    const systemId: unknown = Reflect.get(actor, 'systemId');
    if (systemId && actor.getSnapshot().status === 'active') add(systemId, actor);
  }
}
