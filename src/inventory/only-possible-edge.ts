/**
 * Deduces the edge of a history entry that recorded only its event and its states. A chart does not
 * show which guards passed or which events were raised, so an edge is ruled out only if no outcome
 * of those could have led from it to the resulting states.
 */
import { covers } from '../xstate/machines.ts';
import type { Chart, ChartEdge } from './chart.ts';

/** Delays and invocations send these events, each in a transition of its own. */
const NEVER_RAISED = /^xstate\.(after|done\.actor|error\.actor|snapshot)\./;

/**
 * The index of the edge that `event` has triggered, or undefined unless exactly one is possible.
 * `before` and `after` are the ids of the active states.
 */
export function onlyPossibleEdge(
  chart: Chart,
  event: string,
  before: readonly string[],
  after: readonly string[],
): number | undefined {
  if (before.length === 0 || after.length === 0) return undefined;
  const leaving = chart.edges.filter(({ from }) => from === chart.id || before.includes(from));
  const [only, ...others] = leaving
    .filter((edge) => covers(edge.event, event))
    .filter((edge) => {
      const reached = reachableFrom(chart, edge, before);
      return after.every((id) => reached.has(id));
    });
  if (only === undefined || others.length > 0) return undefined;
  // If its guard failed, an `always` may have moved the machine instead.
  if (only.guard !== null && leaving.some((edge) => edge.event === '')) return undefined;
  return chart.edges.indexOf(only);
}

/** A superset of the states that can be active once the machine has come to rest after `first`. */
function reachableFrom(chart: Chart, first: ChartEdge, before: readonly string[]) {
  const { states, edges } = chart;
  const byId = new Map(states.map((state) => [state.id, state]));
  const reached = new Set(first.to.length === 0 ? [chart.id, ...before] : []);
  const entered = new Set<string>();
  const enter = (id: string): void => {
    if (entered.has(id)) return;
    entered.add(id);
    for (const child of states) if (child.parent === id) enter(child.id);
    for (let at = byId.get(id); at; at = byId.get(at.parent ?? '')) {
      reached.add(at.id);
      if (at.type === 'parallel') enter(at.id);
      if (at.type === 'history' && at.parent !== null) enter(at.parent);
    }
  };
  first.to.forEach(enter);
  // The iteration of a set includes what is added meanwhile.
  for (const id of reached) {
    for (const { from, event, to } of edges) {
      if (from === id && !NEVER_RAISED.test(event)) to.forEach(enter);
    }
  }
  return reached;
}
