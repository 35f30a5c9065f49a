/**
 * Adapts the running delays and invocations of a room that has moved from another node. During a
 * deploy, this node may run a different version of the room's machine.
 */
import type { AnyActorRef, AnyStateMachine } from 'xstate';
import { type Arrival, invocationName, workOf } from '../actors/moving/movable-machine.ts';
import { childrenOf } from '../actors/moving/own-actors.ts';
import { preview } from '../errors.ts';
import type { Warning } from '../node/charts/node-config.ts';
import { rename } from '../xstate/actors.ts';
import { slotInId } from '../xstate/ids.ts';
import { AFTER_PREFIX } from '../xstate/logic.ts';
import {
  activeStatesOf,
  coreOf,
  namesInvoke,
  type StateNode,
  statesOf,
} from '../xstate/machines.ts';

type Invocation = StateNode['invoke'][number];

export function fitArrival(arrival: Arrival): void {
  const { actors, work } = arrival;
  // Copy the list of the old machine's delays and invocations, because `work` is modified below.
  // Several actors may run the same machine, and each must be compared with the original list.
  const before = new Set(work);
  followDelays(arrival, [...before]);
  for (const actor of actors) {
    for (const state of activeStatesOf(actor.getSnapshot())) {
      followInvocations(actor, state, before, work);
    }
  }
}

/**
 * Handles a changed `after` duration. If a state has lost exactly one numeric delay and gained one,
 * the running delay becomes the new one, counted from its original start.
 */
function followDelays({ actors, delays, work }: Arrival, before: readonly string[]): void {
  const declared = workOf(actors);
  let hasChanged = false;
  for (const [at, delay] of delays.entries()) {
    const old = delay.event.type;
    for (const state of activeStatesOf(delay.source.getSnapshot())) {
      const isNumeric = (type: string) => Number.isFinite(durationMs(type, state));
      const types = new Set(state.after.map(({ eventType }) => eventType));
      if (types.has(old) || !isNumeric(old)) continue;
      const lost = before.filter(
        (type) => isNumeric(type) && (type === old || !declared.has(type)),
      );
      const [type, another] = [...types].filter(
        (each) => isNumeric(each) && !before.includes(each),
      );
      if (lost.length !== 1 || !type || another) continue;
      const longerMs = durationMs(type, state) - durationMs(old, state);
      const date = delay.date === undefined ? undefined : delay.date + longerMs;
      // Replace the id too, because XState cancels the delay by that id when the machine leaves the
      // state.
      delays[at] = { ...delay, event: { type }, id: type, dueAt: delay.dueAt + longerMs, date };
      work.add(type);
      hasChanged = true;
    }
  }
  // Shortened delays may be overdue, and then fire in the order of this list.
  if (hasChanged) delays.sort((a, b) => a.dueAt - b.dueAt);
}

/**
 * Extracts the duration from the event type of a numeric `after` delay of this state. Returns NaN
 * for any other type.
 */
function durationMs(type: string, { id }: StateNode): number {
  if (!type.startsWith(AFTER_PREFIX) || !type.endsWith(`.${id}`)) return Number.NaN;
  return Number(type.slice(AFTER_PREFIX.length, -`.${id}`.length) || Number.NaN);
}

/**
 * Gives a running invocation the id under which its state now declares its `src`. Under its old
 * id, which by default is its position, it would take the transitions of another invocation.
 */
function followInvocations(
  actor: AnyActorRef,
  state: StateNode,
  before: ReadonlySet<string>,
  work: Set<string>,
): void {
  if (state.invoke.length === 0) return;
  const children: Record<string, AnyActorRef | undefined> = childrenOf(actor);
  const newIds = matchedByOrder(children, state, before);
  for (const [id, child] of Object.entries(children)) {
    if (child && newIds.has(child)) continue;
    if (child?.getSnapshot().status !== 'active' || !before.has(invocationName(state.id, id)))
      continue;
    const current = state.invoke.find((each) => String(each.id) === id);
    if (current?.src === child.src) continue;
    const same = state.invoke.filter(({ src }) => src === child.src);
    const free = same.find((each) => children[each.id]?.src !== child.src);
    if (!free || ![current, ...same].some(hasTransitions)) continue;
    if (same.length > 1 || [...newIds.values()].includes(free.id)) {
      throw new Error(
        `the state ${preview(state.id)} now invokes ${preview(child.src)} under other ids. Give each invocation an \`id\`, and keep it`,
      );
    }
    newIds.set(child, free.id);
  }
  for (const { id } of newIds.keys()) {
    delete children[id];
    work.delete(invocationName(state.id, id));
  }
  const list = (child: AnyActorRef, id: string) => {
    rename({ self: child }, id);
    children[id] = child;
  };
  for (const [child, id] of newIds) {
    // The child that had this id keeps running, like any whose invocation a deploy has removed.
    const displaced = children[id];
    if (displaced) list(displaced, `${id} ${displaced.sessionId}`);
    list(child, id);
    work.add(invocationName(state.id, id));
  }
}

/**
 * The new ids of the children that the state has invoked with the same `src` and without ids. Only
 * their order distinguishes them, so they are matched only if their number is unchanged.
 */
function matchedByOrder(
  children: Readonly<Record<string, AnyActorRef | undefined>>,
  state: StateNode,
  before: ReadonlySet<string>,
): Map<AnyActorRef, string> {
  const indexOf = ({ id }: { readonly id: string }) => {
    const slot = slotInId(String(id));
    return slot?.stateId === state.id ? slot.index : -1;
  };
  const invoked = Object.values(children).flatMap((child) =>
    child && before.has(invocationName(state.id, child.id)) ? child : [],
  );
  const newIds = new Map<AnyActorRef, string>();
  for (const src of new Set(state.invoke.map((each) => each.src))) {
    const same = state.invoke.filter((each) => each.src === src);
    const old = invoked.filter((child) => child.src === src);
    if (same.length < 2 || same.length !== old.length) continue;
    const unnamed = old.filter((child) => indexOf(child) >= 0);
    const named = old.filter((child) => indexOf(child) < 0).map(({ id }) => String(id));
    const free = same.filter(({ id }) => !named.includes(String(id)));
    if (free.length !== unnamed.length) continue;
    const current = state.invoke.filter(({ id }) => unnamed.some((child) => child.id === id));
    if (![...current, ...same].some(hasTransitions)) continue;
    unnamed.sort((a, b) => indexOf(a) - indexOf(b));
    for (const [at, child] of unnamed.entries()) newIds.set(child, free[at]?.id ?? child.id);
  }
  return newIds;
}

/** Warns of each state whose invocations a deploy could only match by their order. */
export function unnamedInvocations(kind: string, machines: Iterable<AnyStateMachine>): Warning[] {
  const states = [...machines].flatMap((machine) => statesOf(coreOf(machine).root));
  return states.flatMap(([, state]) => {
    const sources = state.invoke.filter((_, at) => !namesInvoke(state, at)).map(({ src }) => src);
    const repeated = sources.find((src, at) => sources.indexOf(src) !== at);
    if (repeated === undefined) return [];
    const message =
      `the state ${preview(state.id)} of the rooms ${preview(kind)} invokes ${preview(repeated)} several times without an \`id\`. ` +
      'A deploy that changes their order can cross their results, and one that changes their number can lose the rooms. Give each invocation an `id`, and keep their order in that deploy';
    return { code: 'CHARTMESH_UNNAMED_INVOCATIONS', message };
  });
}

function hasTransitions(invocation: Invocation | undefined): boolean {
  return Boolean(invocation?.onDone ?? invocation?.onError ?? invocation?.onSnapshot);
}
