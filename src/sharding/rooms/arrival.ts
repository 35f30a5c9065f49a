/** Fits the running delays and invocations of a moved room to the machine of its new node. */
import type { AnyActorRef } from 'xstate';
import { type Arrival, invocationName, workOf } from '../../actors/moving/movable-machine.ts';
import { childrenOf } from '../../actors/moving/own-actors.ts';
import { preview } from '../../errors.ts';
import { rename } from '../../xstate/actors.ts';
import { AFTER_PREFIX } from '../../xstate/logic.ts';
import { activeStatesOf, type StateNode } from '../../xstate/machines.ts';

type Invocation = StateNode['invoke'][number];

export function fitArrival(arrival: Arrival): void {
  const { actors, work } = arrival;
  // Several actors may run the same machine, and each must be compared with the old one.
  const before = new Set(work);
  followDelays(arrival, [...before]);
  for (const actor of actors) {
    for (const state of activeStatesOf(actor.getSnapshot())) {
      followInvocations(actor, state, before, work);
    }
  }
}

/** If a state has lost one numeric delay and gained one, the new one counts from the old start. */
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
      // Leaving the state cancels the delay by its id.
      delays[at] = { ...delay, event: { type }, id: type, dueAt: delay.dueAt + longerMs, date };
      work.add(type);
      hasChanged = true;
    }
  }
  // Shortened delays may be overdue, and then fire in the order of this list.
  if (hasChanged) delays.sort((a, b) => a.dueAt - b.dueAt);
}

/** NaN unless `type` is the event of a numeric delay of this state. */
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
  const newIds = new Map<AnyActorRef, string>();
  for (const [id, child] of Object.entries(children)) {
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

function hasTransitions(invocation: Invocation | undefined): boolean {
  return Boolean(invocation?.onDone ?? invocation?.onError ?? invocation?.onSnapshot);
}
