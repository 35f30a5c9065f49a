// A drawing of the console as an SVG file that needs no script, font or style sheet beside it.
import { headPath, linePath } from '../../src/console/browser/chart/shapes.ts';
import type { Box, Drawing, DrawnLine } from '../../src/console/drawing/graph.ts';
import type { Chart, ChartState } from '../../src/inventory/chart.ts';

/** The console's letters are smaller than the text of a page. */
const SCALE = 1.2;
const MARGIN = 8;

/**
 * The colours are the console's. A viewer's theme may differ from the colour scheme that the image
 * sees, so the image has a background of its own. Helvetica and Arial are about as wide as the font
 * for which the layout has measured the labels.
 */
const STYLE = `
svg { --card: #fff; --sunken: #f5f7f9; --ink: #16212e; --soft: #566476; --edge: #77869a; --live: #1f5fd6; --live-soft: #e7effd }
@media (prefers-color-scheme: dark) {
  svg { --card: #161d26; --sunken: #1e2732; --ink: #e4ebf3; --soft: #a9b7c7; --edge: #7d8ea3; --live: #7fb0ff; --live-soft: #1a2f50 }
}
text { font: 11.5px Helvetica, Arial, "Liberation Sans", sans-serif; fill: var(--ink); text-anchor: middle }
.card { fill: var(--card) }
.sunken { fill: var(--sunken) }
.state { fill: var(--live-soft); stroke: var(--live) }
.final, .outer { fill: var(--sunken); stroke: var(--edge) }
.region { stroke-dasharray: 5 4 }
.name, .title { font-size: 13px; font-weight: 600 }
.title { text-anchor: start; stroke: var(--sunken); stroke-width: 5px; paint-order: stroke }
.calls { fill: var(--soft) }
.line { fill: none; stroke: var(--edge); stroke-width: 1.2 }
.head { fill: var(--edge); stroke: var(--edge); stroke-linejoin: round }
.start { fill: var(--live) }
`;

interface Placed {
  readonly state: ChartState;
  readonly parent: ChartState | undefined;
  readonly box: Box;
}

export function svgOf(chart: Chart, { boxes, lines, showsRoot, ...size }: Drawing): string {
  const placed = chart.states.flatMap((state): Placed[] => {
    const box = boxes[state.id];
    if (!box || (state.parent === null && !showsRoot)) return [];
    return [{ state, box, parent: chart.states.find(({ id }) => id === state.parent) }];
  });
  const isOuter = ({ state }: Placed) => chart.states.some(({ parent }) => parent === state.id);
  const outer = placed.filter(isOuter);
  const [width, height] = [size.width + 2 * MARGIN, size.height + 2 * MARGIN];
  const frame: Box = [-MARGIN, -MARGIN, width, height];
  const shown = `width="${Math.round(width * SCALE)}" height="${Math.round(height * SCALE)}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${shown} viewBox="${frame.join(' ')}" data-chart="${chart.hash}">`,
    '<!-- Written by `npm run docs:charts` from a code block of the manual. -->',
    `<style>${STYLE}</style>`,
    rect('card', frame, 8),
    ...outer.map(({ parent, box }) =>
      rect(parent?.type === 'parallel' ? 'outer region' : 'outer', box, 12),
    ),
    ...lines.flatMap(arrow),
    ...lines.flatMap((line) => label(line, outer)),
    ...outer.map(({ state, box: [x, y] }) =>
      text('title', x + 12, y + 21, state.parent === null ? 'in any state' : state.name),
    ),
    ...placed.filter((each) => !isOuter(each)).flatMap(leaf),
    ...placed.filter(({ state, parent }) => parent?.initial === state.id).flatMap(startDot),
    '</svg>\n',
  ].join('\n');
}

function leaf({ state: { name, type, invokes }, box }: Placed): string[] {
  const [x, y, width, height] = box;
  const calls = type === 'history' ? 'history state' : invokes.join(', ');
  const frames =
    type === 'final'
      ? [rect('final', box, 8), rect('final', [x + 3, y + 3, width - 6, height - 6], 5)]
      : [rect('state', box, 8)];
  const middle = x + width / 2;
  if (calls === '') return [...frames, text('name', middle, y + 25.5, name)];
  return [...frames, text('name', middle, y + 18, name), text('calls', middle, y + 33, calls)];
}

function startDot({ box: [x, y] }: Placed): string[] {
  return [
    `<circle class="start" cx="${x - 15}" cy="${y + 21}" r="3.5"/>`,
    `<path class="start" d="M${x - 14},${y + 20.4}h7v-2.4l6,3l-6,3v-2.4h-7z"/>`,
  ];
}

function arrow({ points }: DrawnLine): string[] {
  return [
    `<path class="line" d="${linePath(points)}"/>`,
    `<path class="head" d="${headPath(points)}"/>`,
  ];
}

/** A label covers its arrow, in the colour of what lies behind it. */
function label({ box, texts }: DrawnLine, outer: readonly Placed[]): string[] {
  const [x, y, width] = box;
  const isInside = outer.some(
    ({ box: [left, top, across, down] }) =>
      x > left && x < left + across && y > top && y < top + down,
  );
  const rows = texts.flatMap(({ lines }) => lines);
  return [
    rect(isInside ? 'sunken' : 'card', box, 5),
    ...rows.map((row, index) => text('label', x + width / 2, y + 12 + index * 14, row)),
  ];
}

function rect(look: string, [x, y, width, height]: Box, radius: number): string {
  return `<rect class="${look}" x="${x}" y="${y}" width="${width}" height="${height}" rx="${radius}"/>`;
}

function text(look: string, x: number, y: number, content: string): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text class="${look}" x="${x}" y="${y}">${escaped}</text>`;
}
