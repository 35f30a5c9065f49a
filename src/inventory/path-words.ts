/** Describes the edges of a transition in words, for the console and the commands. */
import type { Chart } from './chart.ts';
import { idsByPath } from './state-values.ts';

/** The text of `guardText` for a guard without a name. */
const INLINE = 'guard';

/**
 * The name of an edge's guard. An inline guard has none, so it gets its position among the
 * transitions for its event, as in `guard 2`, if another of those has an inline guard too.
 */
export function guardLabel({ edges }: Chart, index: number): string | null {
  const edge = edges[index];
  if (edge?.guard !== INLINE) return edge?.guard ?? null;
  const siblings = edges.filter(({ from, event }) => from === edge.from && event === edge.event);
  const isAmbiguous = siblings.some((other) => other !== edge && other.guard === INLINE);
  return isAmbiguous ? `${INLINE} ${siblings.indexOf(edge) + 1}` : INLINE;
}

/**
 * Labels for the guards that passed. An inline guard without a number is left out, since its label
 * explains nothing. The guard of an `always` or of a raised event gets a prefix, as in
 * `always: isLarge`.
 */
export function guardsOf(chart: Chart, edges: readonly number[]): readonly string[] {
  const [first] = edges.flatMap((index) => chart.edges[index] ?? []);
  const labels = edges.flatMap((index) => {
    const [edge, guard] = [chart.edges[index], guardLabel(chart, index)];
    if (edge === undefined || guard === null || guard === INLINE) return [];
    if (edge.event === '') return `always: ${guard}`;
    return edge.event === first?.event ? guard : `${edge.label}: ${guard}`;
  });
  return [...new Set(labels)];
}

/** The paths of the states that the edges entered, except those in the resulting `state`. */
function passedThrough(chart: Chart, edges: readonly number[], state: string): readonly string[] {
  const paths = new Map([...idsByPath(chart)].map(([path, id]) => [id, path]));
  const targets = new Set(edges.flatMap((edge) => chart.edges[edge]?.to ?? []));
  return [...targets]
    .filter((target) => chart.states.find(({ id }) => id === target)?.type !== 'history')
    .flatMap((target) => paths.get(target) ?? [])
    .filter((path) => !state.split(', ').some((leaf) => `${leaf}.`.startsWith(`${path}.`)));
}

interface Words {
  readonly event: string;
  /** As `positionText` writes it. */
  readonly state: string;
}

/** Adds the path to a transition, as in `pay [isCovered]` and `closed (via booked)`. */
export function withPath(chart: Chart, edges: readonly number[], { event, state }: Words): Words {
  const via = passedThrough(chart, edges, state);
  return {
    event: [event, ...guardsOf(chart, edges).map((guard) => `[${guard}]`)].join(' '),
    state: via.length === 0 ? state : `${state} (via ${via.join(', ')})`,
  };
}
