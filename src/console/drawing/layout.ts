/**
 * Lays out a chart in several styles with `elkjs`, and picks the best drawing. The user's project
 * may not have that package installed.
 */
import type { ElkNode } from 'elkjs/lib/elk-api.js';
import type { Chart } from '../../inventory/chart.ts';
import { ChartGraph, type Drawing, type Style } from './graph.ts';
import { linesOf } from './lines.ts';

/** The width that is available for a drawing. The page scales a wider one down. */
const WIDTH = { wide: 640, narrow: 380 };

/** ELK's drawings of one chart differ by up to a third in their width, so several are tried. */
const STYLES = {
  wide: [1, 2, 3, 4, 5, 6, 7, 8].flatMap((seed) =>
    [130, 80].map((labelWidth): Style => ({ isNarrow: false, labelWidth, seed })),
  ),
  narrow: [1, 2, 3, 4, 5, 6, 7, 8].map((seed): Style => ({ isNarrow: true, labelWidth: 70, seed })),
};

/**
 * Styles with shortened lines, for drawings that would scroll sideways on a phone even when scaled
 * down.
 */
const SHORT = STYLES.narrow.map((style): Style => ({ ...style, isShort: true }));
const MAX_NARROW = 510;

/**
 * Several styles are tried only for charts with this many lines. A layout takes a tenth of a second
 * for 6 lines, and seconds for 50. Smaller charts gain little from further tries, and larger ones
 * do not fit the page anyway.
 */
const SEARCHED_LINES = { min: 7, max: 15 };
const SEARCHED_STYLES = 4;

export type Width = keyof typeof WIDTH;

export interface Layout {
  readonly drawing: Drawing;
  readonly style: Style;
}

export interface Elk {
  layout(graph: ElkNode): Promise<ElkNode>;
}

export async function layout(elk: Elk, chart: Chart, style: Style): Promise<Drawing> {
  const graph = new ChartGraph(chart, style);
  return graph.drawing(await elk.layout(graph.root));
}

/** The best of the first `tries` styles. By default, the size of the chart limits their number. */
export async function bestLayout(
  elk: Elk,
  chart: Chart,
  width: Width,
  tries = triesFor(chart),
): Promise<Layout> {
  const best = await bestOf(STYLES[width].slice(0, tries), elk, chart, WIDTH[width]);
  const isTooWide = width === 'narrow' && best.drawing.width > MAX_NARROW;
  return isTooWide ? bestOf(SHORT.slice(0, tries), elk, chart, WIDTH[width]) : best;
}

function triesFor(chart: Chart): number {
  const { length } = linesOf(chart);
  return length >= SEARCHED_LINES.min && length <= SEARCHED_LINES.max ? SEARCHED_STYLES : 1;
}

async function bestOf(
  styles: readonly Style[],
  elk: Elk,
  chart: Chart,
  room: number,
): Promise<Layout> {
  let best: (Layout & { readonly cost: number }) | undefined;
  for (const style of styles) {
    const drawing = await layout(elk, chart, style);
    const cost = costOf(drawing, room, chart.states[0]?.initial ?? '');
    if (!best || cost < best.cost) best = { drawing, style, cost };
  }
  if (!best) throw new Error('no style was tried');
  return { drawing: best.drawing, style: best.style };
}

/**
 * Scores a drawing; lower is better. Excess width counts most, then height, then long lines and
 * bends. An initial state far from the left also costs, because readers begin there.
 */
function costOf({ width, height, lines, boxes }: Drawing, room: number, initial: string): number {
  const length = lines.reduce(
    (sum, { points }) =>
      sum +
      points.slice(1).reduce((all, [x, y], index) => {
        const [left, top] = points[index] ?? [x, y];
        return all + Math.abs(x - left) + Math.abs(y - top);
      }, 0),
    0,
  );
  const bends = lines.reduce((sum, { points }) => sum + points.length, 0);
  const [left = 0] = boxes[initial] ?? [];
  return Math.max(0, width - room) * 6 + height + length / 25 + bends * 2 + left / 2;
}
