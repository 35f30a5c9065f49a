/**
 * Finds the mistakes in a machine's definition that XState and the compiler accept. A node warns of
 * them when it serves the kind, and `check` fails. `defineKind` does not throw for them, because
 * programs that contain one must keep starting.
 */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { NotDurableError } from '../../../errors/machines.ts';
import { preview } from '../../../errors.ts';
import { delayNameOf } from '../../../xstate/actions.ts';
import { coreOf, isMachine, type StateNode, statesOf } from '../../../xstate/machines.ts';
import { actionsOf } from '../../compat/inline-actions.ts';
import { childrenOf } from './action-names.ts';
import { isValidDelay } from './valid-delays.ts';

export interface Mistake {
  readonly reason: 'invalid_delay' | 'duplicate_id';
  /** The name of the delay, or the id. */
  readonly name: string;
  readonly text: string;
  readonly remedy: string;
}

/** The mistakes of the logic and its child machines. */
export function mistakesOf(
  logic: AnyActorLogic,
  name: string,
  seen = new Set<AnyActorLogic>(),
): readonly Mistake[] {
  if (!isMachine(logic) || seen.has(logic)) return [];
  seen.add(logic);
  // Skip getters, which may return a new machine on every read, so that the recursion ends.
  const children = childrenOf(logic).filter(({ isGetter }) => !isGetter);
  return [
    ...invalidDelaysIn(coreOf(logic), name),
    ...duplicateIdsIn(coreOf(logic), name),
    ...children.flatMap(({ step, read }) => mistakesOf(read(), name + step, seen)),
  ];
}

export function mistakeWarningsOf(logic: AnyActorLogic, name: string): readonly NotDurableError[] {
  return mistakesOf(logic, name).map(
    ({ text, remedy }) => new NotDurableError(`The ${text}`, `To fix it, ${remedy}.`),
  );
}

function invalidDelaysIn({ root, implementations }: AnyStateMachine, machine: string): Mistake[] {
  const { actions, delays } = implementations;
  // The entry actions of a state include a `raise` for each `after`.
  const uses = [
    ...statesOf(root).flatMap(([path, state]) =>
      actionsOf(state).map(([action]) => ({ action, place: `state '${machine}${path}'` })),
    ),
    ...Object.entries(actions).map(([key, action]) => ({
      action,
      place: `action '${key}' of '${machine}'`,
    })),
  ];
  return uses.flatMap(({ action, place }) => {
    const name = delayNameOf(action);
    if (name === null) return [];
    const isKnown = Object.hasOwn(delays, name);
    const delay: unknown = delays[name];
    if (isKnown && (typeof delay === 'function' || isValidDelay(delay))) return [];
    const fault = isKnown ? `is ${preview(delay)}` : 'is not in setup({ delays })';
    const remedy = isKnown
      ? 'make it a number of milliseconds, or a function that returns one'
      : 'correct the name, or add the delay';
    const text = `${place} uses the delay '${name}', which ${fault}`;
    return { reason: 'invalid_delay', name, text, remedy } as const;
  });
}

/** XState runs both invocations of an id, but lists only one, so a record would lose the other. */
function duplicateIdsIn({ root }: AnyStateMachine, machine: string): Mistake[] {
  const invokes = statesOf(root).flatMap(([path, state]) =>
    state.invoke.map(({ id }) => ({ id: String(id), path, state })),
  );
  return invokes.flatMap(({ id, path, state }, index) => {
    const other = invokes.find(
      (each, at) => at < index && each.id === id && areActiveTogether(each.state, state),
    );
    if (other === undefined) return [];
    const states =
      other.state === state
        ? `state '${machine}${path}' has two invokes`
        : `states '${machine}${other.path}' and '${machine}${path}' can be active together, and each has an invoke`;
    const text = `${states} with the id '${id}', of which an entity stores only one`;
    return { reason: 'duplicate_id', name: id, text, remedy: 'give each its own id' } as const;
  });
}

function areActiveTogether(one: StateNode, other: StateNode): boolean {
  const lineOf = (state: StateNode | undefined): readonly StateNode[] =>
    state ? [state, ...lineOf(state.parent)] : [];
  const above = lineOf(other);
  const common = lineOf(one).find((state) => above.includes(state));
  return common === one || common === other || common?.type === 'parallel';
}
