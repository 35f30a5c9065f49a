/** Relates XState's state values, as a store has them, to the paths and ids of states. */
import type { StateValue } from 'xstate';
import type { Chart } from './chart.ts';
import { isMeant } from './instances.ts';

/** Whether `wanted` is the end of the path of an active state. */
export function isIn(value: StateValue, wanted: string): boolean {
  return pathsOf(value).some((path) => isMeant(path, wanted));
}

/** The paths of the active states and their ancestors, such as `refund` and `refund.failed`. */
export function pathsOf(value: StateValue): readonly string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value).flatMap(([name, inner = {}]) => [
    name,
    ...pathsOf(inner).map((path) => `${name}.${path}`),
  ]);
}

/** Tests whether `wanted` names the state at a path, by the end of its path or of its id. */
export function pathTest(chart: Chart | null, wanted: string): (path: string) => boolean {
  if (chart === null) return (path) => isMeant(path, wanted);
  const ids = idsByPath(chart);
  // A sleeping entity may be in a state that only an earlier version of the machine has.
  return (path) => isMeant(path, wanted) || isMeant(ids.get(path) ?? `${chart.id}.${path}`, wanted);
}

/** The ids of the active states, without the root and without those that the chart lacks. */
export function idsAt(chart: Chart, value: StateValue): readonly string[] {
  const ids = idsByPath(chart);
  return pathsOf(value).flatMap((path) => ids.get(path) ?? []);
}

/** The id of each state by its path. The two are unrelated if the state has its own `id`. */
export function idsByPath({ states }: Chart): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const { id, name, parent } of states) {
    if (parent !== null) paths.set(id, paths.has(parent) ? `${paths.get(parent)}.${name}` : name);
  }
  return new Map([...paths].map(([id, path]) => [path, id]));
}
