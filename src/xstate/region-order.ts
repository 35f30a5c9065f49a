/**
 * XState visits parallel regions in the order in which it last entered their states, and a restore
 * forgets that order. So a machine that can be restored gets each event in the order of its chart.
 */
import type { AnyMachineSnapshot, AnyStateMachine, StateValue } from 'xstate';
import { coreOf, type StateNode, statesOf } from './machines.ts';

export function hasRegions(machine: AnyStateMachine): boolean {
  return statesOf(coreOf(machine).root).some(([, { type }]) => type === 'parallel');
}

/**
 * Sorts the active states in place, because a new snapshot would look like a change. XState takes
 * the order for an `always` from `_nodes`, and for an event from the keys of `value`.
 */
export function sortRegions(snapshot: AnyMachineSnapshot): void {
  const states: StateNode[] = snapshot._nodes;
  let hasRegionMoved = false;
  // This is an insertion sort, because all states but those just entered are already in order.
  for (let next = 1; next < states.length; next += 1) {
    const state = states[next] as StateNode;
    for (let at = next; at > 0; at -= 1) {
      const earlier = states[at - 1] as StateNode;
      if (earlier.order <= state.order) break;
      hasRegionMoved ||= earlier.parent === state.parent;
      states[at] = earlier;
      states[at - 1] = state;
    }
  }
  if (hasRegionMoved) Reflect.set(snapshot, 'value', sorted(snapshot.value, snapshot.machine.root));
}

function sorted(value: StateValue, { states }: StateNode): StateValue {
  if (typeof value === 'string') return value;
  const active = Object.entries<StateNode>(states).filter(([key]) => Object.hasOwn(value, key));
  return Object.fromEntries(active.map(([key, state]) => [key, sorted(value[key] ?? {}, state)]));
}
