/** The plain XState actor with which a room is compared. */
import {
  type AnyActor,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  type StateValue,
} from 'xstate';
import { generatedChart, type RolledEvent } from '../../harness/generated-chart.ts';
import { activeStatesOf, type StateNode } from '../../src/xstate/machines.ts';
import { persisted } from '../../src/xstate/snapshots.ts';
import { generatedFamily } from './family.ts';

/** Odd seeds vary the children of a machine, and even seeds its states. */
export function machineOf(
  seed: number,
  roundMs: number,
  isPortable = false,
  isSlow = false,
): AnyStateMachine {
  return seed % 2 === 1 ? generatedFamily(seed, roundMs, isPortable, isSlow) : generatedChart(seed);
}

/** Picks an event that the state takes, by a number from 0 to 1. */
export function eventFor(snapshot: AnyMachineSnapshot, share: number): RolledEvent | undefined {
  if (snapshot.status !== 'active') return undefined;
  const events = activeStatesOf(snapshot)
    .flatMap(({ ownEvents }): string[] => ownEvents)
    .map((type) => ({ type: type.replace('*', 'other'), roll: Math.floor(share * 1e6) }))
    .filter((event) => !event.type.startsWith('xstate.') && snapshot.can(event));
  return events[Math.floor(share * events.length)];
}

/** Gives each event its regions in the order of the chart, which the manual lists as a difference. */
export function inChartOrder(actor: AnyActor, isOrdered = () => true): AnyActor {
  const { logic } = actor;
  const transition: AnyStateMachine['transition'] = (before, event, scope) => {
    if (isOrdered()) {
      const _nodes = activeStatesOf(before).toSorted((a, b) => a.order - b.order);
      Object.assign(before, { _nodes, value: inDefinedOrder(before.machine.root, before.value) });
    }
    return logic.transition(before, event, scope);
  };
  return Object.assign(actor, { logic: Object.assign(Object.create(logic), { transition }) });
}

/**
 * Puts the actor's parallel regions in the order in which XState restores a room or an entity.
 * Returns false if XState has left a parallel state without one of its
 * regions, which a restore enters again.
 */
export function reorderRegions(actor: AnyActor, form: 'room' | 'entity'): boolean {
  const live = actor.getSnapshot();
  if (live.status !== 'active') return true;
  const stored = form === 'room' ? live.value : inDefinedOrder(live.machine.root, live.value);
  const snapshot = persisted({ status: 'active', value: stored, context: {}, children: {} });
  const { value, _nodes } = createActor(live.machine, { snapshot }).getSnapshot();
  const isWhole = _nodes.length === activeStatesOf(live).length;
  Object.assign(live, { value, _nodes });
  return isWhole;
}

function inDefinedOrder({ states }: StateNode, value: StateValue = {}): StateValue {
  if (typeof value === 'string') return value;
  const active = Object.entries<StateNode>(states).filter(([key]) => key in value);
  return Object.fromEntries(active.map(([key, state]) => [key, inDefinedOrder(state, value[key])]));
}
