/**
 * A deploy can leave an actor in a state with an `always` that has no guard. XState would use up
 * the next event to take that `always`, so the event is offered again to the state that follows.
 */
import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { hasTransition, INIT_EVENT } from './logic.ts';
import { activeStatesOf, coreOf, type StateNode, statesOf } from './machines.ts';

/** Maps a snapshot to the one after its `always`, if the second offer has changed nothing. */
const rests = new WeakMap<object, AnyMachineSnapshot>();

export function transitionOf(machine: AnyStateMachine): AnyStateMachine['transition'] {
  const choices = statesOf(coreOf(machine).root)
    .map(([, state]) => state)
    .filter((state) => forcedTargetsOf(state).length > 0);
  const mustLeave = (snapshot: AnyMachineSnapshot) => {
    const active = activeStatesOf(snapshot);
    const isNew = (to: StateNode) => !active.includes(to);
    return active.some((state) => choices.includes(state) && forcedTargetsOf(state).some(isNew));
  };
  return (before, event, scope) => {
    const isEarly =
      choices.length > 0 &&
      mustLeave(before) &&
      event.type !== INIT_EVENT &&
      !hasTransition(before, event);
    const next = machine.transition(before, event, scope);
    if (!isEarly || (next.status === 'active' && mustLeave(next))) return next;
    const after = next.status === 'active' ? machine.transition(next, event, scope) : next;
    if (after === next) rests.set(before, next);
    return after;
  };
}

/**
 * The snapshot to which an event was offered again without any effect, after `before` had taken its
 * `always`. Undefined in all other cases.
 */
export function restAfter(before: object): AnyMachineSnapshot | undefined {
  return rests.get(before);
}

/** The targets of the `always` that the state takes if all its guards fail. */
function forcedTargetsOf({ always = [] }: StateNode): readonly StateNode[] {
  return always.find(({ guard, target }) => !guard || !target)?.target ?? [];
}
