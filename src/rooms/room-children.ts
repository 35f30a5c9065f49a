/**
 * Keeps the child actors of a room's machines in a form that can be persisted, so that they can
 * move to another node with the room.
 */
import type { AnyActorLogic, AnyActorRef, AnyMachineSnapshot, EventObject, Snapshot } from 'xstate';
import { nameSource, sourceName } from '../actors/moving/child-sources.ts';
import { pathsBelow } from '../actors/moving/own-actors.ts';
import { fieldsOf } from '../fields.ts';
import { isActorId, logicOf, parentOf, phaseOf, rename, replaceLogic } from '../xstate/actors.ts';
import { childrenWith } from '../xstate/children.ts';
import { isMachine, logicAt, nameInSetup } from '../xstate/machines.ts';

/**
 * The children that `spawnChild` has created without an id. They are removed from `children` when
 * they end, whereas those from `spawn` stay listed.
 */
const unnamed = new WeakSet<AnyActorRef>();

/**
 * If a new child was spawned with its logic instead of a name, records the name that this logic has
 * in the parent's `setup`.
 */
export function noteSource(child: AnyActorRef, logic: AnyActorLogic): void {
  const parent = typeof child.src === 'string' ? undefined : parentOf(child);
  const owner = parent && logicOf(parent);
  const name = owner && isMachine(owner) ? nameInSetup(owner, logic) : undefined;
  if (name !== undefined) nameSource(child, name);
}

/** A copy for XState to persist, which needs a name as the `src` of each child. */
export function withSourceNames(snapshot: AnyMachineSnapshot): AnyMachineSnapshot {
  const children = Object.entries<AnyActorRef>(snapshot.children ?? {}).map(([key, child]) => {
    const name = typeof child?.src === 'object' ? sourceName(child) : undefined;
    return [key, name === undefined ? child : Object.create(child, { src: { value: name } })];
  });
  return Object.assign({}, snapshot, { children: Object.fromEntries(children) });
}

/**
 * Adds the children that one transition has spawned without an id to the snapshot's `children`,
 * except those that the transition has also stopped.
 */
export function withUnnamed(
  snapshot: AnyMachineSnapshot,
  spawned: readonly AnyActorRef[],
  stopped: readonly unknown[],
): AnyMachineSnapshot {
  const children = childrenWith(snapshot, spawned);
  for (const child of spawned) {
    if (stopped.includes(child)) delete children[child.id];
    else unnamed.add(child);
  }
  return Object.assign({}, snapshot, { children });
}

/** Drops the unnamed child whose end the event reports, since such children would pile up. */
export function dropFinished({ children }: AnyMachineSnapshot, event: EventObject): void {
  const { actorId } = fieldsOf(event);
  const child = typeof actorId === 'string' && children?.[actorId];
  // Delete it in place, because a copy of the snapshot would count as a new state of the room.
  if (unnamed.has(child) && child.getSnapshot().status !== 'active') delete children[child.id];
}

/**
 * Returns an actor from `known` that still runs, but that is no longer among the room's
 * descendants, so that a move would lose it.
 */
export function unlistedOf(
  room: AnyActorRef,
  known: readonly AnyActorRef[],
): AnyActorRef | undefined {
  if (known.length === 0 || room.getSnapshot().status !== 'active') return undefined;
  const listed = new Map(pathsBelow(room));
  return known.find((child) => phaseOf(child) === 'running' && !listed.has(child));
}

/**
 * Adds to a persisted snapshot the facts about each child that XState does not persist: whether it
 * was spawned without an id or by its logic, and an id that is not a string.
 */
export function withMarks(stored: Snapshot<unknown>, live: AnyMachineSnapshot): Snapshot<unknown> {
  for (const [key, entry] of Object.entries(fieldsOf(fieldsOf(stored).children))) {
    const child = live.children[key];
    if (unnamed.has(child)) Object.assign(fieldsOf(entry), { isUnnamed: true });
    if (typeof child?.src === 'object') Object.assign(fieldsOf(entry), { isByLogic: true });
    if (child?.id !== key && isActorId(child?.id)) Object.assign(fieldsOf(entry), { id: child.id });
  }
  return stored;
}

export function restoreMarks(stored: Snapshot<unknown>, live: AnyMachineSnapshot): void {
  for (const [key, child] of Object.entries<AnyActorRef>(live.children)) {
    const { isUnnamed, isByLogic, id } = fieldsOf(fieldsOf(fieldsOf(stored).children)[key]);
    if (isUnnamed === true) unnamed.add(child);
    if (isActorId(id) && String(id) === key) rename({ self: child }, id);
    if (isByLogic === true) restoreSource(child, live);
  }
}

function restoreSource(child: AnyActorRef, { machine }: AnyMachineSnapshot): void {
  const name = String(child.src);
  const [guarded, source] = [logicOf(child), logicAt(machine, name)];
  if (!guarded || !source) return;
  nameSource(child, name);
  replaceLogic(child, guarded, source);
}
