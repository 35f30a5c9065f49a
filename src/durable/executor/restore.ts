/** Restores values, delays and effects, which XState does not restore. */
import { type AnyActorRef, getStateNodes, isMachineSnapshot } from 'xstate';
import { UnreadableRecordError } from '../../errors/durable.ts';
import { AFTER_PREFIX } from '../../xstate/logic.ts';
import { isTarget, relay } from '../../xstate/systems.ts';
import type { StoredActor, StoredDelay, StoredEffect } from '../record/entity-record.ts';
import type { ActorTree } from './actor-tree.ts';
import type { Delay } from './delays.ts';
import type { ActionNames } from './logic/action-names.ts';
import type { Effect, EffectHost } from './logic/effects.ts';
import { isMarked, repeatedWithout, unmarked } from './logic/trimmed.ts';

const VALUES = ['context', 'input', 'output', 'error'] as const;

/** Puts the stored values into the snapshots, and checks that XState has restored each actor. */
export function linkValues(actor: AnyActorRef, stored: StoredActor, tree: ActorTree): void {
  const snapshot = actor.getSnapshot();
  if (snapshot.status !== stored.status) {
    const cause: unknown = snapshot.error;
    throw new UnreadableRecordError(`'${actor.id}' does not fit the machine`, { cause });
  }
  for (const key of VALUES) {
    if (stored[key] !== undefined) snapshot[key] = tree.restored(stored[key]);
  }
  if (isMarked(stored.output) || isMarked(stored.error)) {
    // The actor has ended. XState persists its own snapshot, so the mark stays in later records.
    const view = unmarked(snapshot, actor.id, tree.warn);
    actor.getSnapshot = () => view;
  }
  for (const [id, child] of Object.entries(stored.children ?? {})) {
    const restored: AnyActorRef | undefined = snapshot.children?.[id];
    if (restored === undefined) {
      throw new UnreadableRecordError(`the machine has no actor logic '${child.src}' for '${id}'`);
    }
    linkValues(restored, child.snapshot, tree);
  }
}

export function restoredDelays(stored: readonly StoredDelay[], tree: ActorTree): readonly Delay[] {
  const delays = stored.map(({ from, to, event, ...delay }): Delay => {
    const source = tree.find(from);
    const target = 'ref' in to ? to.ref : tree.find(to);
    if (source === undefined || !isTarget(target)) {
      throw new UnreadableRecordError(`the actor of the delayed event '${event.type}' is missing`);
    }
    return { ...delay, from: source, to: target, event: tree.restored(event) };
  });
  const lost = delays.filter(({ from, event: { type } }) => {
    const isAfter = type.startsWith(AFTER_PREFIX);
    return isAfter && !aftersOf(from).some(({ eventType }) => eventType === type);
  });
  if (lost.length === 0) return delays;
  const moved = movedDelays(lost, delays);
  const restored = delays.flatMap((each) => moved.get(each) ?? (lost.includes(each) ? [] : each));
  for (const each of lost) if (!moved.has(each)) checkEnd(each, restored);
  return restored;
}

/**
 * Delays of `after` whose states a migration has changed: each goes on in another state with a
 * delay of that name. The states with the most similar ids find each other first, so that parallel
 * states keep their own delays.
 */
function movedDelays(lost: readonly Delay[], all: readonly Delay[]): ReadonlyMap<Delay, Delay> {
  const ways = lost.flatMap((delay) =>
    freeAfters(delay.from, all)
      .filter((after) => delay.event.type.startsWith(`${AFTER_PREFIX}${after.delay}.`))
      .map(({ eventType: type }) => {
        return { delay, type, distance: distanceOf(delay.event.type, type) };
      }),
  );
  const moved = new Map<Delay, Delay>();
  for (const { delay, type } of ways.sort((a, b) => a.distance - b.distance)) {
    const isTaken = [...moved.values()].some(({ from, id }) => from === delay.from && id === type);
    if (isTaken || moved.has(delay)) continue;
    moved.set(delay, { ...delay, id: type, event: { ...delay.event, type } });
  }
  return moved;
}

/** A delay ends when nothing waits for its event any more. */
function checkEnd({ from, event: { type } }: Delay, restored: readonly Delay[]): void {
  // The event of an unnamed `after` has its length in its name: a changed one has another event.
  const isSameState = presentStates(from).some(({ id }) => type.endsWith(`.${id}`));
  if (!isSameState || freeAfters(from, restored).length === 0) return;
  throw new UnreadableRecordError(
    `the machine has no '${type}' any more: name the delays of 'after' in setup({ delays })`,
  );
}

/** All states that are active, with their parents. None for logic without states. */
function presentStates(actor: AnyActorRef) {
  const snapshot: unknown = actor.getSnapshot();
  if (!isMachineSnapshot(snapshot)) return [];
  return [...new Set(getStateNodes(snapshot.machine.root, snapshot.value))];
}

function aftersOf(actor: AnyActorRef) {
  return presentStates(actor).flatMap(({ after }) => after);
}

/** Those that no delay of the actor belongs to. */
function freeAfters(actor: AnyActorRef, delays: readonly Delay[]) {
  return aftersOf(actor).filter(
    ({ eventType }) => !delays.some(({ from, id }) => from === actor && id === eventType),
  );
}

/** The number of different names in the paths of two states. */
function distanceOf(one: string, other: string): number {
  const [names, others] = [one.split('.'), other.split('.')];
  const [longer, shorter] = names.length > others.length ? [names, others] : [others, names];
  return longer.filter((name, at) => name !== shorter[at]).length;
}

interface Repeating {
  readonly host: EffectHost;
  readonly actions: ActionNames;
  readonly tree: ActorTree;
  /** The starts of all invocations that the record has as running. */
  readonly held: readonly Effect[];
}

/** The effect of a stored form. Null when its actor has ended. */
export function effectOf(
  stored: StoredEffect,
  { host, actions, tree, held }: Repeating,
): Effect | null {
  if ('trimmed' in stored) {
    const what = stored.kind === 'action' ? `The action '${stored.name}'` : 'An event';
    host.warn(repeatedWithout(what, String(stored.trimmed)));
  }
  if (stored.kind === 'action') return actions.again(stored, host, tree.at);
  if (stored.kind === 'send') return sendEffect(tree.root, stored.to, stored.event);
  // Format 1 gives an invocation that has ended the path of the root.
  const self = stored.at.length === 0 ? undefined : tree.find(stored.at);
  if (self === undefined) return null;
  if (stored.kind === 'start') {
    return held.find((effect) => effect.kind === 'start' && effect.self === self) ?? null;
  }
  const event = tree.restored(stored.event);
  return { self, step: null, kind: 'other', run: () => self.send(event), store: () => stored };
}

/** A message for an actor outside. */
export function sendEffect(
  self: AnyActorRef,
  to: unknown,
  event: Extract<StoredEffect, { kind: 'send' }>['event'],
): Effect {
  const run = () => {
    if (isTarget(to)) relay(self.system, self, to, event);
  };
  return { self, step: null, kind: 'other', run, store: () => ({ kind: 'send', to, event }) };
}
