/** Starts an `invoke` of a state that its machine is in already. XState does so only on entry. */
import {
  type AnyActorLogic,
  type AnyActorScope,
  type AnyMachineSnapshot,
  createActor,
  type EventObject,
} from 'xstate';

/** The event that the delays and inputs of work get when a migration starts it. */
export const MIGRATE_EVENT = 'chartmesh.migrate';

export interface NewInvocation {
  readonly logic: AnyActorLogic;
  readonly id: string;
  readonly src: string;
  readonly input: unknown;
  readonly systemId?: string;
  readonly syncSnapshot: boolean;
}

/** Only events in this table count, so that no event from outside can pose as one. */
const invocations = new WeakMap<EventObject, readonly NewInvocation[]>();

/** The event for a machine of an entity that makes it start these. */
export function invoking(all: readonly NewInvocation[]): EventObject {
  const event = { type: MIGRATE_EVENT };
  invocations.set(event, all);
  return event;
}

/** What takes the place of the transition for an event of `invoking`; null for other events. */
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
