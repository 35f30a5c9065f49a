/** The stored history of an entity, as a way through its chart. */
import type { StateValue } from 'xstate';
import { covers } from '../xstate/machines.ts';
import type { Chart, ChartEdge } from './chart.ts';
import { type MachineRecord, positionText } from './machine-record.ts';
import type { StoredTransition } from './view.ts';

export interface Move {
  readonly at: number;
  readonly event: string;
  readonly by: string | null;
  readonly from: StateValue | null;
  readonly to: StateValue;
}

/** A history has the states before and after each event. The edges between them are inferred. */
export function storedStepOf(machine: MachineRecord | null, move: Move): StoredTransition {
  const { at, event, by, from, to } = move;
  const step = { at, event, by, state: positionText(to), edges: [] };
  if (machine === null || from === null) return step;
  const idsAt = (value: StateValue) => machine.positionAt(value).states.map(({ id }) => id);
  return { ...step, edges: edgesTaken(machine.chart, event, idsAt(from), idsAt(to)) };
}

/** The indexes of the edges by which an event has led from the states `before` to those `after`. */
export function edgesTaken(
  chart: Chart,
  event: string,
  before: readonly string[],
  after: readonly string[],
): readonly number[] {
  const own = chart.edges.filter(
    (edge) => (before.includes(edge.from) || edge.from === chart.id) && covers(edge.event, event),
  );
  const ways = own.map((edge) => wayOf(chart, edge, after)).filter((way) => way.length > 0);
  // Of the guarded edges of one state the machine has taken one, and a direct one is likeliest.
  const taken = ways
    .sort((a, b) => a.length - b.length)
    .filter(
      ([first], wayIndex) => ways.findIndex(([other]) => other?.from === first?.from) === wayIndex,
    );
  return taken.flat().map((edge) => chart.edges.indexOf(edge));
}

/** The indexes of the edges by which a new instance has left its initial states at once. */
export function edgesAtStart(chart: Chart, after: readonly string[]): readonly number[] {
  const initial = [chart.id];
  for (const { id, parent } of chart.states) {
    const outer = chart.states.find((each) => each.id === parent && initial.includes(each.id));
    if (outer?.type === 'parallel' || outer?.initial === id) initial.push(id);
  }
  const left = initial.filter((id) => id !== chart.id && !after.includes(id));
  return left.length > 0 ? edgesTaken(chart, '', left, after) : [];
}

/** The shortest way from the edge into the active states, over edges that need no event. */
function wayOf(chart: Chart, first: ChartEdge, active: readonly string[]): readonly ChartEdge[] {
  const ways = new Map([[first, [first]]]);
  for (const [edge, way] of ways) {
    const targets = edge.to.length > 0 ? edge.to : [edge.from];
    if (targets.some((id) => active.includes(id) || id === chart.id)) return way;
    for (const next of chart.edges) {
      const isOwn = next.event === '' || next.event.startsWith('xstate.done.state.');
      const isNear = targets.some((id) => isWithin(id, next.from) || isWithin(next.from, id));
      if (isOwn && isNear && !ways.has(next)) ways.set(next, [...way, next]);
    }
  }
  return [];
}

const isWithin = (inner: string, outer: string) => `${inner}.`.startsWith(`${outer}.`);
