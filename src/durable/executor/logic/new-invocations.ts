/** Starts an `invoke` of a state that is already active. XState starts them only on entry. */
import {
  type AnyActorLogic,
  type AnyActorScope,
  type AnyMachineSnapshot,
  createActor,
  type EventObject,
} from 'xstate';

/** The event that delay and input functions receive when a migration starts their work. */
export const MIGRATE_EVENT = 'chartmesh.migrate';

export interface NewInvocation {
  readonly logic: AnyActorLogic;
  readonly id: string;
  readonly src: string;
  readonly input: unknown;
  readonly systemId?: string;
  readonly syncSnapshot: boolean;
}

/**
 * The events that `invoking` has created. They are matched by identity, so that another event of
 * the same type starts nothing.
 */
const invocations = new WeakMap<EventObject, readonly NewInvocation[]>();

/** Creates the event that makes a machine of an entity start these invocations. */
export function invoking(all: readonly NewInvocation[]): EventObject {
  const event = { type: MIGRATE_EVENT };
  invocations.set(event, all);
  return event;
}

/** Returns the function that replaces the transition for an `invoking` event; otherwise null. */
export function invokerOf(event: EventObject) {
  const all = event.type === MIGRATE_EVENT ? invocations.get(event) : undefined;
  if (all === undefined) return null;
  return (snapshot: AnyMachineSnapshot, scope: AnyActorScope): AnyMachineSnapshot => {
    const children = { ...snapshot.children };
    for (const { logic, ...options } of all) {
      const child = createActor(logic, { ...options, parent: scope.self });
      children[options.id] = child;
      scope.defer(() => void child.start());
    }
    return Object.assign({}, snapshot, { children });
  };
}
