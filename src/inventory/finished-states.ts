/** Distinguishes the active states that have finished from those that still wait for something. */
import type { Chart, ChartState } from './chart.ts';
import { idsByPath } from './state-values.ts';

/**
 * Whether an active state is done: it is final, its active child is final, or all its regions are
 * done. `active` has the ids of the active states.
 */
function isDone(chart: Chart, id: string, active: readonly string[]): boolean {
  const state = chart.states.find((each) => each.id === id);
  if (state === undefined || state.type === 'final') return state !== undefined;
  const children = chart.states.filter(({ parent, type }) => parent === id && type !== 'history');
  return state.type === 'parallel'
    ? children.every((region) => isDone(chart, region.id, active))
    : children.some((child) => child.type === 'final' && active.includes(child.id));
}

/**
 * Whether an active state waits for nothing, because its parallel region or the whole machine is
 * done. Any other state that is done still has to be left, so an instance can be stuck in it.
 */
export function isAtRest(chart: Chart, id: string, active: readonly string[]): boolean {
  const find = (wanted: string | null | undefined) =>
    chart.states.find((each) => each.id === wanted);
  if (isDone(chart, chart.id, active)) return true;
  const state = find(id);
  const parent = find(state?.parent);
  const region = state?.type === 'final' && parent?.type === 'compound' ? parent : state;
  return find(region?.parent)?.type === 'parallel' && isDone(chart, id, active);
}

export interface Leaf {
  readonly path: string;
  /** Undefined for a state that only another version of the machine has. */
  readonly state: ChartState | undefined;
}

/** Parses a formatted state value, such as `a.x, a.y`, into its innermost states. */
export function leavesIn(chart: Chart, position: string): readonly Leaf[] {
  const ids = idsByPath(chart);
  return position.split(', ').map((path) => {
    return { path, state: chart.states.find(({ id }) => id === ids.get(path)) };
  });
}

/**
 * Whether the whole machine is done in `position`, which is a formatted state value such as
 * `a.x, a.y`.
 */
export function hasFinished(chart: Chart, position: string): boolean {
  const active = leavesIn(chart, position).flatMap(({ state }) => state?.id ?? []);
  return isDone(chart, chart.states[0]?.id ?? '', active);
}
