/**
 * The definitions that `trackPresence`, the web handler, and the nodes that run rooms and entities
 * share. This module is also loaded in browsers.
 */
import type { AnyStateMachine } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { coreOf, type StateNode } from '../../xstate/machines.ts';

export const PRESENCE_EVENT = 'presence';

/** Marks the result of `trackPresence`, also for another copy of chartmesh. */
export const TRACKS_PRESENCE = Symbol.for('chartmesh.trackPresence');

/**
 * Whether an event is the web handler's own report of who is present, which bypasses the kind's
 * schema. A web page cannot forge one, because its events always have a sender (`by`).
 */
export function isPresenceReport(event: unknown, by: string | undefined): boolean {
  return by === undefined && fieldsOf(event).type === PRESENCE_EVENT;
}

/** Whether the state runs `trackPresence` for each report. The default is the machine's root. */
export function tracksPresence(machine: AnyStateMachine, state: StateNode = machine.root): boolean {
  const { actions: named } = coreOf(machine).implementations;
  const isTracker = (action: unknown) => {
    const found =
      typeof action === 'function' ? action : named[String(fieldsOf(action).type ?? action)];
    return typeof found === 'function' && TRACKS_PRESENCE in found;
  };
  const transitions = state.transitions.get(PRESENCE_EVENT) ?? [];
  return (
    transitions.some(({ guard }) => guard === undefined) &&
    transitions.every(({ actions }) => actions.some(isTracker))
  );
}
