/** The chart of a machine, with the number of instances in each state. */
import { useMemo, useRef } from 'preact/hooks';
import { elapsedText } from '../../../support/durations.ts';
import type { DrawnLine } from '../../drawing/graph.ts';
import { type Place, withFilters } from '../../protocol/place.ts';
import type { MachineView } from '../../protocol/views.ts';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { capSign, number, shortNumber } from '../parts/words.ts';
import { ChartDrawing, type Painter } from './drawing.tsx';
import { linePath } from './shapes.ts';

export function CountsChart({ view, place }: { view: MachineView; place: Place }) {
  const busy = useBusyEdges(view.edges);
  const painter: Painter = {
    state: ({ id }) => {
      const state = view.states.find((each) => each.id === id);
      const { count = 0, oldest = null, stuck = 0, isLeaf = false, isFinal = false } = state ?? {};
      const age = oldest === null || isFinal ? undefined : elapsedText(now() - oldest);
      const isChosen = place.state === id;
      const sign = capSign(state?.isCapped);
      const obstacle = state?.obstacle;
      const look =
        count === 0 ? 'unused' : (obstacle ?? (isLeaf && stuck > 0 ? 'stuck' : 'occupied'));
      const remarks = [
        age && `the oldest for ${age}`,
        stuck > 0 && `${number(stuck)} stuck`,
        obstacle && `with ${obstacle} entities`,
      ];
      return {
        look: `${look}${isFinal ? ' final' : ''}${isChosen ? ' chosen' : ''}`,
        says: ['', `${number(count)}${sign} here`, ...remarks.filter(Boolean)].join(', '),
        href: href(withFilters(place, { state: isChosen ? undefined : id })),
        count: count > 0 ? shortNumber(count) + sign : undefined,
        time: age,
      };
    },
    line: () => '',
    overlay: (lines) => busy.map(([edge, count]) => dotOn(lines, edge, count)),
  };
  return (
    <ChartDrawing machine={view.machine} hash={view.chart} painter={painter} focus={place.state} />
  );
}

/** The edges that instances have taken since the previous poll, with their new counts. */
function useBusyEdges(edges: MachineView['edges']): readonly (readonly [number, number])[] {
  const previous = useRef(edges);
  return useMemo(() => {
    const before = previous.current;
    previous.current = edges;
    return Object.entries(edges)
      .map(([edge, count]) => [Number(edge), count] as const)
      .filter(([edge, count]) => count > (before[edge] ?? 0));
  }, [edges]);
}

/**
 * An animated dot that travels along an edge. Its key includes the count, so that each new count
 * creates a new element and restarts the animation.
 */
function dotOn(lines: readonly DrawnLine[], edge: number, count: number) {
  const line = lines.find(({ edges }) => edges.includes(edge));
  const style = line && { offsetPath: `path("${linePath(line.points)}")` };
  return style && <circle key={`${edge} ${count}`} class="traffic" r="3.5" style={style} />;
}
