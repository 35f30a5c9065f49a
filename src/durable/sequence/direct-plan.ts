/**
 * Reads the chart of a sequence into a table for `DirectSequence`. The table refers to the chart's
 * own guards, assignments and input functions, so both paths advance a job with the same code.
 */
import type {
  AnyActorLogic,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
} from 'xstate';
import { isMachine, logicIn, replaces } from '../../xstate/machines.ts';
import { rulesOf } from '../machine/step.ts';
import { CHART_FIELDS, hasOnly, STEP_FIELDS } from './eligibility.ts';
import { type Args, type Change, changeOf, GUARDS, isGeneratedChart } from './sequence-machine.ts';

export interface Plan {
  /** The states from which only steps lead to the end, by name. */
  readonly states: ReadonlyMap<unknown, PlannedState>;
  /** The first state, if it is among them. */
  readonly initial: PlannedState | undefined;
}

export interface PlannedState {
  /** XState's snapshot of this state, without a context and without children. */
  readonly blank: AnyMachineSnapshot;
  /** Null for a final state. */
  readonly step: PlannedStep | null;
}

export interface PlannedStep {
  readonly name: string;
  /** The wrapped logic, which the step's actor would run too. */
  readonly logic: AnyActorLogic;
  readonly doneEvent: string;
  readonly errorEvent: string;
  readonly onDone: readonly PlannedEdge[];
  inputOf(args: Args): unknown;
}

export interface PlannedEdge {
  readonly definition: AnyTransitionDefinition;
  readonly guard: (args: Args) => boolean;
  readonly changes: readonly Change[];
  readonly target: PlannedState;
}

type Wrap = (logic: AnyActorLogic, name: string) => AnyActorLogic;

/** Returns null unless the logic is a sequence with its own `transition` and guards. */
export function planOf(logic: AnyActorLogic, wrap: Wrap): Plan | null {
  if (!isMachine(logic) || !isUnchangedSequence(logic)) return null;
  const states = new Map<unknown, PlannedState>();
  // Every edge between steps leads forward. So going backward finds each target before its source,
  // and a part that needs actors excludes all parts before it.
  for (const node of Object.values(logic.states).reverse()) {
    const isFinal = node.type === 'final' && hasOnly(node.config, CHART_FIELDS.final);
    const step = isFinal ? null : stepOf(node, states, wrap);
    if (isFinal || step)
      states.set(node.key, { blank: logic.resolveState({ value: node.key, context: {} }), step });
  }
  const initial = logic.root.entry.length === 0 ? states.get(logic.config.initial) : undefined;
  return { states, initial };
}

function isUnchangedSequence(machine: AnyStateMachine): boolean {
  if (!isGeneratedChart(machine) || !hasOnly(machine.config, CHART_FIELDS.root)) return false;
  if (replaces(machine, 'transition') || replaces(machine, 'getInitialSnapshot')) return false;
  if (replaces(machine, 'restoreSnapshot') || replaces(machine, 'start')) return false;
  if (replaces(machine, 'getPersistedSnapshot')) return false;
  const { guards } = machine.implementations;
  return Object.entries(GUARDS).every(([name, guard]) => guards[name] === guard);
}

function stepOf(node: AnyStateNode, states: Plan['states'], wrap: Wrap): PlannedStep | null {
  const { key: name, config, machine } = node;
  const provided = machine.implementations.actors[name];
  const rules = provided && rulesOf(logicIn(provided));
  const inputOf = node.invoke[0]?.input;
  if (!rules || !hasOnly(rules, STEP_FIELDS) || typeof inputOf !== 'function') return null;
  if (!hasOnly(config, CHART_FIELDS.step) || !hasOnly(config.invoke, CHART_FIELDS.invoke))
    return null;
  const [doneEvent, errorEvent] = [`xstate.done.actor.${name}`, `xstate.error.actor.${name}`];
  const onDone = (node.transitions.get(doneEvent) ?? []).map((edge) => edgeOf(edge, states));
  if (!onDone.every((edge) => edge !== null)) return null;
  const logic = wrap(logicIn(provided), name);
  return { name, logic, doneEvent, errorEvent, onDone, inputOf: inputOf as PlannedStep['inputOf'] };
}

function edgeOf(definition: AnyTransitionDefinition, states: Plan['states']): PlannedEdge | null {
  const guard = definition.guard === undefined ? () => true : GUARDS[String(definition.guard)];
  const target = states.get(definition.target?.[0]?.key);
  const changes = definition.actions.map(changeOf);
  const isKnown = changes.every((change) => change !== undefined);
  return guard && target && isKnown ? { definition, guard, changes, target } : null;
}
