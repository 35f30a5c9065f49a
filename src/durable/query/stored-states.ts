/**
 * Translates a stored state, which an older version of the machine may have written, to the states
 * of the current machine.
 */
import type { AnyActorLogic, StateValue } from 'xstate';
import { pathsOf } from '../../inventory/state-values.ts';
import { DURABLE } from '../../limits/durable.ts';
import { coreOf, isMachine, type StateNode, statesOf } from '../../xstate/machines.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { IncompatibilityError } from '../executor/migration/incompatibilities.ts';
import { migratedState, type Stage, stagesOf } from '../executor/migration/migrations.ts';
import { chartOf, pathString } from '../executor/migration/reconcile-states.ts';

/**
 * The parts of a kind that are needed to interpret stored states. Without a machine, state names
 * are taken as they are stored.
 */
export interface StateSource extends Pick<EntityKind, 'name' | 'version' | 'migrations'> {
  readonly machine: { readonly source: AnyActorLogic } | null;
}

export interface Position {
  /** The state as it is stored, before any migration. */
  readonly stored: StateValue;
  /** The state after the migrations. Null if the current machine lacks it. */
  readonly value: StateValue | null;
  /** The paths of all active states and their ancestors, after the migrations. */
  readonly paths: readonly string[];
  readonly isFinal: boolean;
}

/** The paths of all states that the option `in` of a query may name, such as `paying.card`. */
export function statePathsOf({ machine: { source } }: EntityKind): readonly string[] {
  if (!isMachine(source)) return [];
  const nodes = statesOf(coreOf(source).root).map(([, node]) => node);
  return nodes.filter(({ parent, type }) => parent && type !== 'history').map(pathString);
}

/** Whether a finished entity can be in the state at `path`, such as a top-level final state. */
export function mayFinishIn({ machine }: StateSource, path: string): boolean {
  if (machine === null || !isMachine(machine.source)) return true;
  const isEnd = ({ parent, type }: StateNode): boolean =>
    !parent || ((type === 'final' || parent.type === 'parallel') && isEnd(parent));
  const nodes = statesOf(coreOf(machine.source).root).map(([, node]) => node);
  return nodes.some((node) => pathString(node) === path && isEnd(node));
}

/** Whether the machine, or a version that it migrates, can have an entity in the stored state. */
export function hasState(kind: StateSource, state: string): boolean {
  if (kind.machine === null) return true;
  if (!isMachine(kind.machine.source)) return false;
  const versions = [kind.version, ...Object.keys(kind.migrations).map(Number)];
  return versions.some(
    (each) => traceFault(kind, each) !== null || positionOf(kind, state, each).value !== null,
  );
}

/**
 * Checks whether a state that machine version `version` has stored can be translated to the current
 * machine from its name alone, without loading the record. Returns null if so. Otherwise it returns
 * the reason, such as `migrate[2] is a function`.
 */
export function traceFault(kind: StateSource, version: number): string | null {
  if (kind.machine === null || !isMachine(kind.machine.source)) return null;
  try {
    const stages = stagesOf(kind.migrations, version, kind.version);
    const from = stages.find(({ change }) => change !== null)?.from;
    return from === undefined ? null : `migrate[${from}] is a function`;
  } catch (error) {
    if (!(error instanceof IncompatibilityError)) throw error;
    return `no migration leads from there to version ${kind.version}`;
  }
}

/**
 * Whether this value of the `state` column is truncated, because the whole state was too long for
 * the column.
 */
export function isCut(state: string): boolean {
  return state.length === Math.floor(DURABLE.maxStateBytes / 3) && valueIn(state) === state;
}

/**
 * Parses the `state` column into a state value. Nested and parallel states are stored as JSON. A
 * truncated state cannot be parsed, and stays a string.
 */
export function valueIn(state: string): StateValue {
  try {
    return state.startsWith('{') ? JSON.parse(state) : state;
  } catch {
    return state;
  }
}

/**
 * Translates `state`, a value of the column `state` that machine version `version` has stored, to
 * the states of the current machine. The record is not loaded, so migrations can be applied only if
 * they are tables of renames and not functions. The caller must first check that with `traceFault`.
 */
export function positionOf(kind: StateSource, state: string, version: number): Position {
  const source = kind.machine?.source;
  const stored = valueIn(state);
  if (!source || !isMachine(source)) {
    return { stored, value: stored, paths: pathsOf(stored), isFinal: state === 'done' };
  }
  const stages = stagesOf(kind.migrations, version, kind.version).map(onlyStates);
  const { leaves } = migratedState({ status: 'active', value: stored }, stages);
  try {
    const { nodes, value } = chartOf(source).resolve(leaves);
    return {
      stored,
      value,
      paths: nodes.map(pathString),
      isFinal: isDone(coreOf(source).root, nodes),
    };
  } catch (error) {
    if (!(error instanceof IncompatibilityError)) throw error;
    // The state no longer exists in the machine. Return its path and those of its ancestors anyway,
    // so that a filter for an ancestor still finds the entity.
    const paths = leaves.flatMap(({ path }) =>
      path.map((_, at) => path.slice(0, at + 1).join('.')),
    );
    return { stored, value: null, paths, isFinal: false };
  }
}

/**
 * Translates a stored state to a state of the current machine. Returns null if the machine has no
 * such state. The migrations are skipped if they cannot be applied to a state name alone, as when
 * one is a function (see `traceFault`).
 */
export function currentValueOf(kind: StateSource, state: string, version: number) {
  return positionOf(kind, state, traceFault(kind, version) === null ? version : kind.version).value;
}

function onlyStates(stage: Stage): Stage {
  const { states } = stage.names;
  return { ...stage, names: states ? { states } : {} };
}

function isDone(node: StateNode, active: readonly StateNode[]): boolean {
  const inner = active.filter(({ parent }) => parent === node);
  if (node.type === 'parallel') return inner.every((each) => isDone(each, active));
  return node.type === 'final' || inner.some(({ type }) => type === 'final');
}
