/** Finds the mistakes in a machine's definition that XState and the compiler accept. */

import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { InvalidArgumentError } from '../errors/actors.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { asDelayMs } from '../support/temporal.ts';
import {
  argumentsOf,
  delayNameOf,
  isAssign,
  isEnqueue,
  isValidDelay,
  operandsOf,
} from './actions.ts';
import {
  actionsOf,
  childrenOf,
  coreOf,
  edgesOf,
  isMachine,
  logicAt,
  otherReleaseOf,
  type StateNode,
  statesOf,
} from './machines.ts';

/** The registered symbol with which `durable/`, a higher layer, marks the logic of `runEntity`. */
const RUN_ENTITY = Symbol.for('chartmesh.runEntity');

export interface Mistake {
  /**
   * The name of the faulty delay, guard or action, or the duplicate id. For an inline function, it
   * is the name of the state that contains it.
   */
  readonly name: string;
  readonly text: string;
  readonly remedy: string;
  /** True for an async function that may be harmless. Only `check` reports it, as a warning. */
  readonly isWarning?: boolean;
}

/** The logic and its child machines, each with its name. */
function namedMachinesOf(
  logic: AnyActorLogic,
  name: string,
  seen = new Set<AnyActorLogic>(),
): readonly (readonly [AnyStateMachine, string])[] {
  // Other checks refuse a child that is missing, or is from another release of XState.
  if (!logic || !isMachine(logic) || otherReleaseOf(logic) || seen.has(logic)) return [];
  seen.add(logic);
  // Skip getters, which may return a new machine on every read, so that the recursion ends.
  const children = childrenOf(logic).filter(({ isGetter }) => !isGetter);
  return [
    [coreOf(logic), name],
    ...children.flatMap(({ step, read }) => namedMachinesOf(read(), name + step, seen)),
  ];
}

/** The mistakes of the logic and its child machines. */
export function mistakesOf(logic: AnyActorLogic, name: string): readonly Mistake[] {
  return namedMachinesOf(logic, name).flatMap((machine) => [
    ...invalidDelaysIn(...machine),
    ...duplicateIdsIn(...machine),
    ...finalInvokesIn(...machine),
    ...ignoredGuardsIn(...machine),
    ...asyncGuardsIn(...machine),
    ...asyncActionsIn(...machine),
  ]);
}

/** @throws InvalidArgumentError if the logic or one of its child machines has a mistake */
export function checkDefinition(logic: AnyActorLogic, name: string): void {
  refuse(mistakesOf(logic, name).filter(({ isWarning }) => !isWarning));
}

/**
 * The actions that a state names and its machine does not define, which XState would skip. They are
 * no mistake until the machine is served, because `provide` may still add them.
 */
export function undefinedActionsOf(logic: AnyActorLogic, name: string): readonly Mistake[] {
  return namedMachinesOf(logic, name).flatMap(([{ root, implementations }, machine]) => {
    const uses = statesOf(root).flatMap(([, state]) => actionsOf(state));
    const names = new Set(uses.flatMap((use) => (use ? (nameOf(use) ?? []) : [])));
    return [...names]
      .filter((action) => !implementations.actions[action])
      .map((action) => ({
        name: action,
        text: `machine '${machine}' uses the action '${action}', which it does not define`,
        remedy:
          'correct the name, or add the action with setup() or provide(), if need be as () => {}',
      }));
  });
}

/** @throws InvalidArgumentError if the logic or one of its child machines lacks an action */
export function checkActions(logic: AnyActorLogic, name: string): void {
  refuse(undefinedActionsOf(logic, name));
}

function refuse(mistakes: readonly Mistake[]): void {
  const texts = mistakes.map(({ text, remedy }) => `the ${text}: ${remedy}`);
  if (texts.length > 0) throw new InvalidArgumentError(texts.join('; '), 'machine');
}

/** A `runEntity` with `cancel: null` is no mistake there, because its entity is still created. */
function finalInvokesIn(core: AnyStateMachine, machine: string): Mistake[] {
  const isDetached = (src: unknown) =>
    fieldsOf(Reflect.get(logicAt(core, String(src)) ?? {}, RUN_ENTITY)).cancel === null;
  const states = core.root.type === 'compound' ? Object.values<StateNode>(core.root.states) : [];
  return states
    .filter(({ type, invoke }) => type === 'final' && !invoke.every(({ src }) => isDetached(src)))
    .map(({ key }) => ({
      name: `${machine}.${key}`,
      text: `final state '${machine}.${key}' has an invoke, which would never run`,
      remedy: 'invoke it in a state before the final one',
    }));
}

function invalidDelaysIn({ root, implementations }: AnyStateMachine, machine: string): Mistake[] {
  const { actions, delays } = implementations;
  // The entry actions of a state include a `raise` for each `after`.
  const uses = [
    ...statesOf(root).flatMap(([path, state]) =>
      actionsOf(state).map((action) => ({ action, place: `state '${machine}${path}'` })),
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
    // The delays of a frozen machine cannot be converted (see `StrictParts`).
    const delayMs = Object.isFrozen(implementations) ? delay : asDelayMs(delay, () => 0);
    if (isKnown && (typeof delay === 'function' || isValidDelay(delayMs))) return [];
    const fault = isKnown ? `is ${preview(delay)}` : 'is not in setup({ delays })';
    const remedy = isKnown
      ? 'make it a number of milliseconds, or a function that returns one'
      : 'correct the name, or add the delay';
    const text = `${place} uses the delay '${name}', which ${fault}`;
    return { name, text, remedy };
  });
}

/** `cond` is the name from XState 4, which only a development build of XState refuses. */
function ignoredGuardsIn({ root }: AnyStateMachine, machine: string): Mistake[] {
  return statesOf(root).flatMap(([path, state]) =>
    ['cond', 'guards']
      .filter((key) => edgesOf(state).some((edge) => fieldsOf(edge)[key] !== undefined))
      .map((key) => ({
        name: machine + path,
        text: `state '${machine}${path}' has a transition with \`${key}\`, which XState ignores`,
        remedy: 'rename it to `guard`',
      })),
  );
}

const REMOVE_ASYNC = 'remove `async`, and get the value from a step or from the event';

const isAsync = (value: unknown) =>
  Object.prototype.toString.call(value) === '[object AsyncFunction]';

/** The name by which a state refers to a guard or action of `setup`; null for an inline one. */
const nameOf = (use: unknown) =>
  typeof use === 'function' ? null : String(fieldsOf(use).type ?? use);

function asyncGuardsIn({ root, implementations }: AnyStateMachine, machine: string): Mistake[] {
  const used = new Set<string>();
  const withOperands = (guard: unknown): unknown[] => [
    guard,
    ...operandsOf(guard).flatMap(withOperands),
  ];
  const use = (guard: unknown) => {
    for (const name of withOperands(guard).map(nameOf)) {
      if (name === null || used.has(name)) continue;
      used.add(name);
      use(implementations.guards[name]);
    }
  };
  const inline = statesOf(root).map(([path, { transitions, always = [] }]) => {
    const guards = [...transitions.values(), always].flat().flatMap(({ guard }) => guard ?? []);
    guards.forEach(use);
    return {
      name: machine + path,
      place: `guard in state '${machine}${path}'`,
      guards,
      isWarning: false,
    };
  });
  const named = Object.entries(implementations.guards).map(([name, guard]) => {
    return {
      name,
      place: `guard '${name}' of '${machine}'`,
      guards: [guard],
      isWarning: !used.has(name),
    };
  });
  return [...named, ...inline]
    .filter(({ guards }) => guards.flatMap(withOperands).some(isAsync))
    .map(({ name, place, isWarning }) => {
      return {
        remedy: REMOVE_ASYNC,
        name,
        isWarning,
        text: `${place} is async, and its promise always counts as true`,
      };
    });
}

function asyncActionsIn({ root, implementations }: AnyStateMachine, machine: string): Mistake[] {
  const inline = statesOf(root).flatMap(([path, state]) =>
    actionsOf(state).map((action) => {
      return {
        name: machine + path,
        place: `action in state '${machine}${path}'`,
        action,
        isUsed: true,
      };
    }),
  );
  const used = new Set(inline.map(({ action }) => nameOf(action)));
  const named = Object.entries(implementations.actions).map(([name, action]) => {
    return { name, place: `action '${name}' of '${machine}'`, action, isUsed: used.has(name) };
  });
  return [...named, ...inline]
    .filter(({ action }) => argumentsOf(action).some(isAsync))
    .map(({ name, place, action, isUsed }) => {
      const text = `${place} has an async callback, which XState does not await`;
      const fails = isUsed && (isAssign(action) || isEnqueue(action));
      return { remedy: REMOVE_ASYNC, name, text, isWarning: !fails };
    });
}

/**
 * Finds invocations that have the same id and can be active together. XState runs both, but lists
 * only one among the children, so a write or a move would lose the other.
 */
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
    const text = `${states} with the id '${id}', of which XState lists only one`;
    return { name: id, text, remedy: 'give each its own id' };
  });
}

function areActiveTogether(one: StateNode, other: StateNode): boolean {
  const lineOf = (state: StateNode | undefined): readonly StateNode[] =>
    state ? [state, ...lineOf(state.parent)] : [];
  const above = lineOf(other);
  const common = lineOf(one).find((state) => above.includes(state));
  return common === one || common === other || common?.type === 'parallel';
}
