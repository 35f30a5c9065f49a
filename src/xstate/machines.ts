/** Parts of machines that XState does not document. */

import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyStateMachine,
  isMachineSnapshot,
} from 'xstate';
import { parentOf } from './actors.ts';
import { slotInSrc } from './ids.ts';
import { isOfXState6 } from './unsupported.ts';

export type StateNode = AnyStateMachine['root'];

/** Also true for logic that wraps a machine, as in `{ ...machine, transition }`. */
export function isMachine(logic: object): logic is AnyStateMachine {
  return 'root' in logic && 'implementations' in logic;
}

/** The machine whose states and implementations XState uses, whatever wraps it. */
export function coreOf(machine: AnyStateMachine): AnyStateMachine {
  return machine.root.machine;
}

type Method = 'transition' | 'getInitialSnapshot' | 'getPersistedSnapshot' | 'restoreSnapshot';

/**
 * Whether a program has replaced the machine's method, in a wrapper or a subclass. XState binds its
 * own methods, so their names begin with `bound`.
 */
export function replaces(machine: AnyStateMachine, method: Method): boolean {
  if (machine[method].name !== `bound ${method}`) return true;
  let owners = 0;
  let each: object | null = Object.getPrototypeOf(coreOf(machine));
  for (; each !== null; each = Object.getPrototypeOf(each)) {
    if (Object.hasOwn(each, method)) owners += 1;
  }
  return owners > 1;
}

/**
 * Whether the program has set `maxIterations`, the number of microsteps after which XState gives
 * up.
 */
export function limitsItsSteps(machine: AnyStateMachine): boolean {
  const { options, config } = coreOf(machine);
  return Number.isFinite(options?.maxIterations) || config.options?.maxIterations !== undefined;
}

/** The release of XState that has made the logic, if chartmesh cannot run it; else null. */
export function otherReleaseOf(logic: AnyActorLogic): string | null {
  if (isOfXState6(logic)) return 'XState 6';
  if (!('__xstatenode' in logic)) return null;
  if (!('root' in logic)) return 'XState 4';
  // Machines gained the field `options` later than the ability to pass their actions to the actor
  // for execution, so a machine with that field has that ability.
  return 'options' in logic ? null : 'an early release of XState 5';
}

/** The machine's root and all states below it, each with the keys that lead to it. */
export function statesOf(node: StateNode, path = ''): readonly (readonly [string, StateNode])[] {
  const children = Object.entries<StateNode>(node.states);
  return [[path, node], ...children.flatMap(([key, child]) => statesOf(child, `${path}.${key}`))];
}

/** All transitions of the state, including `always` and `initial`. */
export function edgesOf({ transitions, always = [], initial }: StateNode) {
  return [...transitions.values(), always, initial].flat();
}

/** The actions of the state and of its transitions, as they are written. */
export function actionsOf(state: StateNode): readonly unknown[] {
  return [...state.entry, ...state.exit, ...edgesOf(state).flatMap(({ actions }) => actions)];
}

/** The active states of a machine's snapshot. Any other value has none. */
export function activeStatesOf(snapshot: unknown): readonly StateNode[] {
  return isMachineSnapshot(snapshot) ? snapshot._nodes : [];
}

/** The states that the machine enters when it starts, before any `always` transition is taken. */
export function initialStatesOf(machine: AnyStateMachine): readonly StateNode[] {
  return activeStatesOf(coreOf(machine).resolveState({ value: {}, context: {} }));
}

/** The `src` of each `invoke` of a state as it is written: a name, or logic. */
export function invokedBy({ config }: StateNode): readonly (string | AnyActorLogic)[] {
  return [config.invoke ?? []].flat().map(({ src }) => src);
}

/** Whether the program has given an id to the `invoke` with this index. */
export function namesInvoke({ config }: StateNode, index: number): boolean {
  return [config.invoke ?? []].flat()[index]?.id !== undefined;
}

/**
 * Whether the state has a transition for events of this type. A wildcard counts, and so does a
 * transition without a target or actions.
 */
export function takes({ transitions }: StateNode, type: string): boolean {
  return transitions.has(type) || [...transitions.keys()].some((key) => covers(key, type));
}

/**
 * Whether an event descriptor matches the event type. A descriptor is an exact type, `*`, or a
 * prefix pattern such as `order.*`, which also matches `order` itself.
 */
export function covers(descriptor: string, type: string): boolean {
  if (descriptor === type || descriptor === '*') return true;
  return descriptor.endsWith('.*') && `${type}.`.startsWith(descriptor.slice(0, -1));
}

const takers = new WeakMap<AnyStateMachine, readonly StateNode[]>();

/** Whether no state of the machine has a transition for events of this type. */
export function ignoresEverywhere(machine: AnyStateMachine, type: string): boolean {
  const nodes = takers.get(machine) ?? statesOf(coreOf(machine).root).map(([, node]) => node);
  takers.set(machine, nodes);
  return !nodes.some((node) => takes(node, type));
}

/**
 * Whether an ancestor of the actor has an enabled transition, such as `onError`, for the actor's
 * failure with this error.
 */
export function isErrorHandled(actor: AnyActorRef, error: unknown): boolean {
  const parent = parentOf(actor);
  if (parent === undefined) return false;
  const snapshot = parent.getSnapshot();
  const event = { type: `xstate.error.actor.${actor.id}`, error, actorId: actor.id };
  try {
    if (snapshot.machine?.getTransitionData(snapshot, event).length > 0) return true;
  } catch {
    // A guard has thrown. Count the error as handled, so that the machine gets the event and
    // reports the guard's error.
    return true;
  }
  return isErrorHandled(parent, error);
}

/**
 * Returns the logic of an entry in `setup({ actors })`. Early releases of XState 5 also accepted
 * `{ src, input }` there.
 */
export function logicIn(entry: AnyActorLogic | { readonly src: AnyActorLogic }): AnyActorLogic {
  return entry && 'src' in entry ? entry.src : entry;
}

interface Child {
  /**
   * The segment that this child adds to the names of its actions, such as `/worker` in
   * `orders/worker:notify`.
   */
  readonly step: string;
  readonly isGetter: boolean;
  read(): AnyActorLogic;
}

/**
 * Lists the actor logic that a machine can start: the entries of its `setup({ actors })`, and the
 * logic that its states invoke inline.
 */
export function childrenOf(machine: AnyStateMachine): readonly Child[] {
  const { root, implementations } = coreOf(machine);
  const { actors } = implementations;
  const named = Object.keys(actors).map((src) => ({
    step: `/${src}`,
    isGetter: Object.getOwnPropertyDescriptor(actors, src)?.get !== undefined,
    read: () => logicIn(Reflect.get(actors, src)),
  }));
  const inline = statesOf(root).flatMap(([path, state]) =>
    invokedBy(state)
      .filter((src) => typeof src !== 'string')
      .map((logic) => ({ step: `${path}/invoke`, isGetter: false, read: () => logic })),
  );
  return [...named, ...inline];
}

/** The name of the logic in the machine's `setup({ actors })`, if it is there. */
export function nameInSetup(machine: AnyStateMachine, logic: unknown): string | undefined {
  const { actors } = coreOf(machine).implementations;
  return Object.keys(actors).find((name) => actors[name] === logic);
}

/** The logic of a child with this `src`, which is a name in `setup` or an inline invocation. */
export function logicAt(machine: AnyStateMachine, src: string): AnyActorLogic | null {
  const core = coreOf(machine);
  const slot = slotInSrc(src);
  const state = slot && statesOf(core.root).find(([, { id }]) => String(id) === slot.stateId);
  const entry = state ? invokedBy(state[1])[slot.index] : core.implementations.actors[src];
  return typeof entry === 'object' ? logicIn(entry) : null;
}

/**
 * Finds the machine of a descendant by its path of `src` names, as returned by `sourcesOf`. Returns
 * null if there is no such machine.
 */
export function machineAt(
  root: AnyStateMachine | undefined,
  sources: readonly string[],
): AnyStateMachine | null {
  if (root === undefined || sources.length === 0) return null;
  let machine = root;
  for (const src of sources) {
    const logic = logicAt(machine, src);
    if (logic === null || !isMachine(logic)) return null;
    machine = logic;
  }
  return machine;
}

/** Whether the machine can finish in several final states, and has no `output` that says which. */
export function hasAmbiguousEnd(logic: AnyActorLogic): boolean {
  const endsOf = (node: StateNode): number => {
    const children = Object.values<StateNode>(node.states).filter(({ type }) => type !== 'history');
    if (node.type !== 'parallel') return children.filter(({ type }) => type === 'final').length;
    return children.reduce(
      (ends, region) => ends * (region.type === 'final' ? 1 : endsOf(region)),
      1,
    );
  };
  return isMachine(logic) && logic.root.output === undefined && endsOf(logic.root) > 1;
}
