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

/** Whether a program has replaced the method, in a wrapper or a subclass. XState binds its own. */
export function replaces(machine: AnyStateMachine, method: Method): boolean {
  if (machine[method].name !== `bound ${method}`) return true;
  let owners = 0;
  let each: object | null = Object.getPrototypeOf(coreOf(machine));
  for (; each !== null; each = Object.getPrototypeOf(each)) {
    if (Object.hasOwn(each, method)) owners += 1;
  }
  return owners > 1;
}

/** Whether the program has chosen after how many microsteps XState gives up. */
export function limitsItsSteps(machine: AnyStateMachine): boolean {
  const { options, config } = coreOf(machine);
  return Number.isFinite(options?.maxIterations) || config.options?.maxIterations !== undefined;
}

/** The release of XState that has made the logic, if chartmesh cannot run it; else null. */
export function otherReleaseOf(logic: AnyActorLogic): string | null {
  if (isOfXState6(logic)) return 'XState 6';
  if (!('__xstatenode' in logic)) return null;
  if (!('root' in logic)) return 'XState 4';
  // Machines have had `options` for a shorter time than they hand their actions to the actor.
  return 'options' in logic ? null : 'an early release of XState 5';
}

/** The machine's root and all states below it, each with the keys that lead to it. */
export function statesOf(node: StateNode, path = ''): readonly (readonly [string, StateNode])[] {
  const children = Object.entries<StateNode>(node.states);
  return [[path, node], ...children.flatMap(([key, child]) => statesOf(child, `${path}.${key}`))];
}

/** The active states of a machine's snapshot. Any other value has none. */
export function activeStatesOf(snapshot: unknown): readonly StateNode[] {
  return isMachineSnapshot(snapshot) ? snapshot._nodes : [];
}

/** The states that the machine enters as it starts, before any `always` has left them. */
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

/** Whether the state has a transition for such events, also an empty one or a wildcard. */
export function takes({ transitions }: StateNode, type: string): boolean {
  return transitions.has(type) || [...transitions.keys()].some((key) => covers(key, type));
}

/** A descriptor is a type, `*`, or one such as `order.*`, which also covers `order` itself. */
export function covers(descriptor: string, type: string): boolean {
  if (descriptor === type || descriptor === '*') return true;
  return descriptor.endsWith('.*') && `${type}.`.startsWith(descriptor.slice(0, -1));
}

const takers = new WeakMap<AnyStateMachine, readonly StateNode[]>();

/** Whether no state has a transition for such events. */
export function ignoresEverywhere(machine: AnyStateMachine, type: string): boolean {
  const nodes = takers.get(machine) ?? statesOf(coreOf(machine).root).map(([, node]) => node);
  takers.set(machine, nodes);
  return !nodes.some((node) => takes(node, type));
}

/** Whether a machine above the actor has an enabled transition for its failure with this error. */
export function isErrorHandled(actor: AnyActorRef, error: unknown): boolean {
  const parent = parentOf(actor);
  if (parent === undefined) return false;
  const snapshot = parent.getSnapshot();
  const event = { type: `xstate.error.actor.${actor.id}`, error, actorId: actor.id };
  try {
    if (snapshot.machine?.getTransitionData(snapshot, event).length > 0) return true;
  } catch {
    // A guard has thrown. The machine must get the event, so that it reports that error.
    return true;
  }
  return isErrorHandled(parent, error);
}

/** Early releases of XState 5 took `{ src, input }` in `setup({ actors })`. */
export function logicIn(entry: AnyActorLogic | { readonly src: AnyActorLogic }): AnyActorLogic {
  return 'src' in entry ? entry.src : entry;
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

/** The machine of a child, by the result of `sourcesOf`. Null when there is no such machine. */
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
