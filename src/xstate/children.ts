/** Children of a machine that XState's persisted snapshot would lose. */
import { type AnyActorRef, type AnyMachineSnapshot, createEmptyActor } from 'xstate';
import { type ActorId, rename } from './actors.ts';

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
