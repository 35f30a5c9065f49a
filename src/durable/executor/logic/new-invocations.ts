/**
 * Starts an `invoke` that a migration has added to a state that is already active. XState itself
 * starts invocations only when it enters their state.
 */
import {
  type AnyActorLogic,
  type AnyActorScope,
  type AnyMachineSnapshot,
  createActor,
  type EventObject,
} from 'xstate';

/**
 * When a migration starts a delay or an invocation, its delay or input function receives an event
 * of this type.
 */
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
 * Maps each event that `invoking` has created to the invocations that it starts. The key is the
 * event object itself, so that another event of the same type starts nothing.
 */
const invocations = new WeakMap<EventObject, readonly NewInvocation[]>();

/** Creates an event that starts these invocations when it is sent to a machine inside an entity. */
export function invoking(all: readonly NewInvocation[]): EventObject {
  const event = { type: MIGRATE_EVENT };
  invocations.set(event, all);
  return event;
}

/**
 * If `invoking` created the event, returns a function that starts its invocations. That function
 * runs in place of the machine's own transition. Returns null for any other event.
 */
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
