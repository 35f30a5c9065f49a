/** Maps an entry of an entity's history to the edges of its chart. */
import type { StateValue } from 'xstate';
import type { Chart } from './chart.ts';
import { edgeIdsOf } from './edge-ids.ts';
import { onlyPossibleEdge } from './only-possible-edge.ts';
import { idsAt, pathsOf } from './state-values.ts';

/** The parts of a history entry that determine its path. */
export interface Move {
  readonly event: { readonly type: string };
  readonly from: StateValue | null;
  readonly to: StateValue;
  /** The version of the machine that wrote the entry. */
  readonly version?: number | undefined;
  /** Missing from entries that a release up to 0.3.0 wrote. */
  readonly edgeIds?: readonly number[] | undefined;
}

export interface Path {
  /** Indexes in `Chart.edges`, in the order in which they were first taken. */
  readonly edges: readonly number[];
  /**
   * Whether `edges` may be incomplete: the entry did not record its edges, or the chart no longer
   * has one of them.
   */
  readonly hasGap: boolean;
}

/** `version` is that of the chart's machine, if it is known. */
export function pathOfEntry(chart: Chart, move: Move, version?: number): Path {
  const { edgeIds } = move;
  if (edgeIds === undefined) return unrecordedPath(chart, move, version);
  const ids = edgeIdsOf(chart);
  const edges = edgeIds.map((id) => ids.indexOf(id)).filter((index) => index >= 0);
  return { edges, hasGap: edges.length < edgeIds.length };
}

function unrecordedPath(chart: Chart, move: Move, version = move.version): Path {
  const { event, from, to } = move;
  // A repair, a reopening and logic without states take no edge.
  if (['chartmesh.repair', 'chartmesh.reopen'].includes(event.type) || chart.edges.length === 0) {
    return { edges: [], hasGap: false };
  }
  const after = idsAt(chart, to);
  if (from === null) {
    const outer = chart.states.filter(({ id, parent }) => parent === null || after.includes(id));
    return { edges: [], hasGap: outer.some(({ initial }) => initial && !after.includes(initial)) };
  }
  const before = idsAt(chart, from);
  // Another machine wrote the entry, and may have had other edges and guards.
  const hasLostStates = before.length + after.length < pathsOf(from).length + pathsOf(to).length;
  if (move.version !== version || hasLostStates) return { edges: [], hasGap: true };
  const edge = onlyPossibleEdge(chart, event.type, before, after);
  if (edge === undefined) return { edges: [], hasGap: true };
  const targets = chart.edges[edge]?.to ?? [];
  const expected = targets.length > 0 ? targets : before;
  return { edges: [edge], hasGap: !expected.every((id) => after.includes(id)) };
}
