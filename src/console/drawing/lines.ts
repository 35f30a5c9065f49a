/** Groups the edges of a chart into the lines of its drawing. */
import type { Chart, ChartEdge, ChartState } from '../../inventory/chart.ts';
import { guardLabel } from '../../inventory/path-words.ts';

export interface Label {
  readonly text: string;
  /**
   * The event type if the edge is a delay, and otherwise null. The page can then show a countdown
   * instead of `text`.
   */
  readonly delay: string | null;
  /** Its index in `Chart.edges`. */
  readonly edge: number;
}

/** All edges from one state to another. */
export interface Line {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** Indexes in `Chart.edges`. */
  readonly edges: readonly number[];
  readonly labels: readonly Label[];
}

/** Leaves out edges without another state as their target: loops make a drawing hard to read. */
export function linesOf(chart: Chart): readonly Line[] {
  const { states, edges } = chart;
  const lines = new Map<string, { -readonly [K in keyof Line]: Line[K] }>();
  const parents = new Map(states.map(({ id, parent }) => [id, parent]));
  for (const [index, edge] of edges.entries()) {
    const guard = guardLabel(chart, index) ?? (isElse(edge, edges.slice(0, index)) ? 'else' : null);
    const text = guard === null ? edge.label : `${edge.label} [${guard}]`;
    const label = { text, delay: edge.delay === null ? null : edge.event, edge: index };
    for (const to of targetsOf(edge, parents)) {
      if (to === edge.from) continue;
      const id = `${edge.from}>${to}`;
      const line = lines.get(id) ?? { id, from: edge.from, to, edges: [], labels: [] };
      lines.set(id, line);
      line.edges = [...line.edges, index];
      if (!line.labels.some((known) => known.text === text)) line.labels = [...line.labels, label];
    }
  }
  return [...lines.values()];
}

function isElse({ from, event }: ChartEdge, earlier: readonly ChartEdge[]): boolean {
  return earlier.some((edge) => edge.from === from && edge.event === event && edge.guard);
}

/**
 * An edge with targets in several parallel regions is drawn to their common ancestor, unless that
 * also contains its source.
 */
function targetsOf(
  { from, to }: ChartEdge,
  parents: ReadonlyMap<string, string | null>,
): readonly string[] {
  const [first] = to;
  if (first === undefined || to.length === 1) return to;
  const around = (id: string) => {
    const found: string[] = [];
    for (let at: string | null | undefined = id; at; at = parents.get(at)) found.push(at);
    return found;
  };
  const others = to.map(around);
  const common = around(first).find((id) => others.every((each) => each.includes(id)));
  return common === undefined || around(from).includes(common) ? to : [common];
}

/**
 * Sorts the children of a state topologically: each comes before the states that it leads to, as
 * far as cycles allow.
 */
export function readingOrder(
  parent: ChartState,
  children: readonly ChartState[],
  lines: readonly Line[],
  isWithin: (id: string, outer: string) => boolean,
): readonly ChartState[] {
  const childAt = (id: string) => children.find((child) => isWithin(id, child.id));
  const seen = new Set<ChartState>();
  const order: ChartState[] = [];
  const visit = (state: ChartState | undefined) => {
    if (!state || seen.has(state)) return;
    seen.add(state);
    for (const { from, to } of lines.toReversed()) if (childAt(from) === state) visit(childAt(to));
    order.unshift(state);
  };
  visit(children.find(({ id }) => id === parent.initial));
  return [...order, ...children.filter((child) => !seen.has(child))];
}
