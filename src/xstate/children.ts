/** Children of a machine that XState's persisted snapshot would lose. */
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createEmptyActor,
  type EventObject,
  matchesState,
  type StateValue,
} from 'xstate';
import { type ActorId, rename } from './actors.ts';
import { machineAt } from './machines.ts';

/**
 * Copies the snapshot's children, with each of `unnamed` under its generated id. XState lists a
 * child of `spawnChild` without an id under the key `undefined`, in place of the previous one.
 */
export function childrenWith(
  snapshot: AnyMachineSnapshot,
  unnamed: readonly AnyActorRef[],
): Record<string, AnyActorRef> {
  const children: Record<string, AnyActorRef> = { ...snapshot.children };
  if (unnamed.length > 0) delete children.undefined;
  for (const child of unnamed) children[child.id] = child;
  return children;
}

const standIns = new WeakSet<object>();

/** Represents an ended child to which a restored value still refers. It drops all events. */
export function standIn(id: ActorId, snapshot: object): AnyActorRef {
  const actor: AnyActorRef = createEmptyActor();
  rename({ self: actor }, id);
  actor.start();
  actor.stop();
  actor.getSnapshot = () => snapshot;
  standIns.add(actor);
  return actor;
}

export function isStandIn(actor: object | null): boolean {
  return actor !== null && standIns.has(actor);
}

/**
 * Returns the fields and methods, such as `matches`, that make the snapshot of a stand-in (the
 * placeholder for an ended child) look like that of a machine. The result is empty if the child was
 * not a machine.
 */
export function endedMachineFields(
  { value, tags }: { value?: StateValue | undefined; tags?: ReadonlySet<string> | undefined },
  resolved: (method: string, value: StateValue) => AnyMachineSnapshot | undefined,
): object {
  if (value === undefined) return {};
  return {
    children: {},
    matches: (parent: StateValue) => matchesState(parent, value),
    hasTag: (tag: string) => tags?.has(tag) ?? false,
    can: (event: EventObject) => resolved('can', value)?.can(event) ?? false,
    getMeta: () => resolved('getMeta', value)?.getMeta() ?? {},
  };
}

/** Rebuilds a stand-in's full snapshot. Undefined if its machine or its state no longer exists. */
export function resolvedAt(
  root: AnyStateMachine,
  sources: readonly string[],
  value: StateValue,
  actor: AnyActorRef,
): AnyMachineSnapshot | undefined {
  try {
    return machineAt(root, sources)?.resolveState({ value, context: actor.getSnapshot().context });
  } catch {
    // XState throws for a state that the machine lacks.
    return undefined;
  }
}
