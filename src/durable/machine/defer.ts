/**
 * Decides which events a state defers through `meta: { defer: [...] }`. Entities apply this rule,
 * and `withDeferred` applies it in plain XState.
 */

import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { UnstorableMachineError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { isInternalEvent, transitionSourcesOf } from '../../xstate/logic.ts';
import { coreOf, ignoresEverywhere, type StateNode, statesOf } from '../../xstate/machines.ts';
import { activeStatesOf } from '../../xstate/snapshots.ts';
import { refuseXState6 } from '../../xstate/unsupported.ts';

/**
 * Marks a machine that `withDeferred` has wrapped. It uses `Symbol.for`, because the user's machine
 * may import a second copy of this package, and both copies must recognise the mark.
 */
const IS_WRAPPER = Symbol.for('chartmesh.withDeferred');

/**
 * Whether an active state defers the event. As in UML, a state's deferral overrides the transitions
 * that its ancestors have for the event. But if the state itself, a descendant or a parallel state
 * can take the event, it is not deferred.
 */
export function defers(snapshot: AnyMachineSnapshot, event: EventObject): boolean {
  if (snapshot.status !== 'active') return false;
  const states = activeStatesOf(snapshot).filter(({ meta }) => meta?.defer?.includes(event.type));
  if (states.length === 0) return false;
  try {
    const sources = transitionSourcesOf(snapshot, event);
    return sources.every((source) => states.some((state) => isInside(state, source)));
  } catch {
    // A guard has thrown. Do not defer the event: the guard throws again when the event runs, and
    // the error is reported then.
    return false;
  }
}

function isInside({ parent }: StateNode, outer: StateNode): boolean {
  return parent !== undefined && (parent === outer || isInside(parent, outer));
}

/** The event types that any state of the machine lists in `meta.defer`. */
export function deferredTypesOf(machine: AnyStateMachine): readonly string[] {
  return [...statesOf(coreOf(machine).root)].flatMap(([, { meta }]) => {
    const { defer } = fieldsOf(meta);
    return Array.isArray(defer) ? defer.map(String) : [];
  });
}

/** Checks each `meta.defer` of a machine. @throws UnstorableMachineError */
export function checkDeferrals(machine: AnyStateMachine, name: string, isChild: boolean): void {
  if (IS_WRAPPER in machine) {
    throw new UnstorableMachineError(
      `'${name}' comes from withDeferred(), which is for plain XState: pass the machine itself`,
    );
  }
  for (const [path, state] of statesOf(coreOf(machine).root)) {
    const { defer } = fieldsOf(state.meta);
    const problem = defer === undefined ? null : problemOf(defer, machine, isChild);
    if (problem)
      throw new UnstorableMachineError(`meta.defer of state '${name}${path}' ${problem}`);
  }
}

function problemOf(types: unknown, machine: AnyStateMachine, isChild: boolean): string | null {
  if (isChild) return "is in a child machine: defer the events in the entity's root machine";
  if (!Array.isArray(types)) return `must be an array of event types, got ${preview(types)}`;
  for (const type of types) {
    if (typeof type !== 'string' || type.endsWith('*') || isInternalEvent(type)) {
      return `has ${preview(type)}: list the exact types of events that are sent to the entity`;
    }
    if (ignoresEverywhere(machine, type)) {
      return `has ${preview(type)}, for which no state has a transition: add one, or fix the type`;
    }
  }
  return null;
}

/**
 * Makes plain XState obey `meta: { defer: [...] }`, for unit tests and browsers. The waiting events
 * are in the field `deferred` of the snapshot, and are persisted with it. Where an entity would
 * refuse an event, for example because too many events are waiting, this wrapper silently drops it.
 * Pass the original machine to `defineKind`, and not this wrapper.
 *
 * The wrapper also defers events from the machine's children and delays.
 *
 * See `docs/reference/machines.md` for the rules by which an entity defers events.
 *
 * @example
 * ```ts
 * import { withDeferred } from 'chartmesh/machine';
 * import { createActor, createMachine } from 'xstate';
 *
 * const payment = createMachine({
 *   initial: 'charging',
 *   states: {
 *     charging: { on: { accepted: 'awaiting' }, meta: { defer: ['settled'] } },
 *     awaiting: { on: { settled: 'paid' } },
 *     paid: {},
 *   },
 * });
 *
 * const actor = createActor(withDeferred(payment)).start();
 * actor.send({ type: 'settled' });
 * actor.send({ type: 'accepted' });
 * console.log(actor.getSnapshot().value); // paid
 * ```
 *
 * @throws UnstorableMachineError if a `meta.defer` is invalid, UnsupportedXStateError
 */
export function withDeferred<TMachine extends AnyStateMachine>(machine: TMachine): TMachine {
  if (IS_WRAPPER in machine) return machine;
  refuseXState6(machine, 'the machine for withDeferred');
  checkDeferrals(machine, machine.id, false);
  const transition: AnyStateMachine['transition'] = (before, event, scope) => {
    const waiting = [...deferredIn(before)];
    if (defers(before, event)) {
      const isFull = waiting.length >= DURABLE.maxDeferredEvents;
      return isFull ? before : withWaiting(before, [...waiting, event]);
    }
    let snapshot = machine.transition(before, event, scope);
    if (snapshot === before || waiting.length === 0) return snapshot;
    while (snapshot.status === 'active') {
      const index = waiting.findIndex((each) => !defers(snapshot, each));
      if (index === -1) return withWaiting(snapshot, waiting);
      snapshot = machine.transition(snapshot, waiting.splice(index, 1)[0], scope);
    }
    return withWaiting(snapshot, []);
  };
  const restoreSnapshot: AnyStateMachine['restoreSnapshot'] = (stored, scope) =>
    Object.assign(machine.restoreSnapshot(stored, scope), { deferred: deferredIn(stored) });
  const provide: AnyStateMachine['provide'] = (given) => withDeferred(machine.provide(given));
  const wrapper = Object.assign(Object.create(machine), { transition, restoreSnapshot, provide });
  return Object.defineProperty(wrapper, IS_WRAPPER, { value: true });
}

function deferredIn(snapshot: unknown): readonly EventObject[] {
  const { deferred } = fieldsOf(snapshot);
  return Array.isArray(deferred) ? deferred : [];
}

function withWaiting(snapshot: AnyMachineSnapshot, deferred: readonly EventObject[]) {
  return Object.assign({}, snapshot, { deferred });
}
