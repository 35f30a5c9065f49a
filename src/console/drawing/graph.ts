/**
 * Converts a chart to a graph for the layout library ELK, and converts ELK's positions to a
 * drawing.
 */
import type { ElkExtendedEdge, ElkNode, LayoutOptions } from 'elkjs/lib/elk-api.js';
import type { Chart, ChartState } from '../../inventory/chart.ts';
import { type Label, type Line, linesOf, readingOrder } from './lines.ts';
import { textWidth, wrapped } from './text-width.ts';

export type Point = readonly [x: number, y: number];
export type Box = readonly [x: number, y: number, width: number, height: number];

export interface DrawnLine extends Pick<Line, 'from' | 'edges'> {
  /**
   * Set if the line ends at its label instead of at its target state. The label then names the
   * target.
   */
  readonly isShort?: true;
  readonly points: readonly Point[];
  readonly box: Box;
  /** One for each label, broken into lines. */
  readonly texts: readonly (Omit<Label, 'text'> & { readonly lines: readonly string[] })[];
}

export interface Drawing {
  readonly width: number;
  readonly height: number;
  readonly boxes: Readonly<Record<string, Box>>;
  readonly lines: readonly DrawnLine[];
  /** The root is drawn as a box, because a line touches it or it has no other state. */
  readonly showsRoot?: true;
}

export interface Style {
  /** For small screens: parallel regions lie below each other. */
  readonly isNarrow: boolean;
  /** If set, lines back to an earlier state end at a label that names it, which takes less room. */
  readonly isShort?: true;
  /** The width at which a label continues in the next line. */
  readonly labelWidth: number;
  /** The random seed of ELK. Each seed gives a different drawing. */
  readonly seed: number;
}

/**
 * The width reserved for the dot before an initial state. As a separate ELK node, the dot would add
 * a layer to the layout.
 */
const START = 20;
const LINE_HEIGHT = 14;
/** The width reserved for the counts on the right side of a state. */
const NUMBERS = 62;
const BELOW = ':below';
const END = ':end';
const FRAME = ':frame';
/** Precedes the name of the target in the label of a shortened line. */
const ARROW = '→ ';
const LABEL_PLACE = 'elk.layered.edgeLabels.centerLabelPlacementStrategy';

const COMMON: LayoutOptions = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.spacing.edgeLabel': '4',
  'elk.spacing.labelNode': '6',
  'elk.layered.spacing.nodeNodeBetweenLayers': '10',
  'elk.layered.spacing.edgeNodeBetweenLayers': '9',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '7',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.layered.thoroughness': '20',
};

const gaps = (node: number, edgeNode: number, edge: number): LayoutOptions => ({
  'elk.spacing.nodeNode': `${node}`,
  'elk.spacing.edgeNode': `${edgeNode}`,
  'elk.spacing.edgeEdge': `${edge}`,
});
const padding = (top: number, left: number, rest: number) =>
  `[top=${top},left=${left},bottom=${rest},right=${rest}]`;

export class ChartGraph {
  readonly root: ElkNode;
  readonly #lines: ReadonlyMap<string, Line>;
  readonly #texts: ReadonlyMap<string, DrawnLine['texts']>;
  readonly #initial: ReadonlySet<string | null>;
  /**
   * The lines that lead back to an earlier state. They are passed to ELK reversed, because its own
   * strategies for breaking cycles ignore the reading order of the states.
   */
  readonly #upward = new Set<string>();
  readonly #names: ReadonlyMap<string, string>;

  constructor(chart: Chart, { isNarrow, isShort, labelWidth, seed }: Style) {
    const { states } = chart;
    const lines = linesOf(chart);
    this.#lines = new Map(lines.map((line) => [line.id, line]));
    this.#texts = new Map(
      lines.map(({ id, labels }) => [
        id,
        // Without `or`, `cancel` above `after 7 d` would read as one label.
        labels.map(({ text, ...label }, index) => ({
          ...label,
          lines: wrapped(index > 0 ? `or\u00a0${text}` : text, labelWidth),
        })),
      ]),
    );
    this.#names = new Map(states.map(({ id, name }) => [id, name]));
    this.#initial = new Set(
      states.filter(({ type }) => type !== 'parallel').map(({ initial }) => initial),
    );
    const options: LayoutOptions = {
      ...COMMON,
      ...(isNarrow ? gaps(12, 8, 8) : gaps(18, 12, 11)),
      'elk.randomSeed': `${seed}`,
    };
    const parents = new Map(states.map(({ id, parent }) => [id, parent]));
    const isWithin = (id: string, outer: string) => {
      let at: string | null | undefined = id;
      while (at && at !== outer) at = parents.get(at);
      return at === outer;
    };
    const nodeOf = (state: ChartState): ElkNode => {
      const inner = states.filter(({ parent }) => parent === state.id);
      const ordered = readingOrder(state, inner, lines, isWithin);
      const rankOf = (end: string) => ordered.findIndex(({ id }) => isWithin(end, id));
      for (const { id, from, to } of lines) {
        if (rankOf(to) !== -1 && rankOf(from) > rankOf(to)) this.#upward.add(id);
      }
      const children = ordered.map(nodeOf);
      const isStacked = isNarrow && state.type === 'parallel';
      return {
        ...this.#sized(state, options, children),
        edges: isStacked ? stacked(children) : [],
      };
    };
    const [top] = states;
    if (!top) throw new Error(`the chart ${chart.id} has no states`);
    // ELK takes no edge that begins or ends at the root of its graph, so such a root gets a parent.
    const showsRoot =
      states.length === 1 || lines.some(({ from, to }) => from === top.id || to === top.id);
    this.root = {
      ...(showsRoot ? { id: FRAME, children: [nodeOf(top)] } : nodeOf(top)),
      layoutOptions: { ...options, 'elk.padding': padding(10, 10, 10) },
    };
    const short = lines.filter(({ id }) => isShort && this.#upward.has(id));
    for (const line of short) {
      const around = nodeIn(this.root, parents.get(line.from) ?? '');
      around?.children?.push({ id: `${line.id}${END}`, ...this.#sizeOf(line, true) });
    }
    this.root.edges = [
      ...(this.root.edges ?? []),
      ...lines.map((line) => (short.includes(line) ? shortEdge(line) : this.#edge(line))),
    ];
  }

  #start(id: string): number {
    return this.#initial.has(id) ? START : 0;
  }

  #sized({ id, name, invokes }: ChartState, options: LayoutOptions, children: ElkNode[]): ElkNode {
    const start = this.#start(id);
    const head = textWidth(name, 'name');
    if (children.length === 0) {
      const below = textWidth(invokes.join(', '), 'label') + 14;
      const width = Math.ceil(Math.max(104, head + NUMBERS, below + NUMBERS)) + start;
      return { id, children, width, height: 42 };
    }
    return {
      id,
      children,
      layoutOptions: {
        ...options,
        'elk.padding': padding(36, 12 + start, 12),
        'elk.nodeSize.constraints': 'MINIMUM_SIZE',
        'elk.nodeSize.minimum': `(${Math.ceil(head + 90) + start}, 60)`,
      },
    };
  }

  /**
   * The size of a line's label. For a shortened line, the label includes the name of the target.
   */
  #sizeOf({ id, to }: Line, isShort: boolean) {
    const target = isShort ? [`${ARROW}${this.#names.get(to)}`] : [];
    const lines = [...(this.#texts.get(id) ?? []).flatMap((text) => text.lines), ...target];
    const width = Math.ceil(Math.max(...lines.map((text) => textWidth(text, 'label')))) + 8;
    return { width, height: lines.length * LINE_HEIGHT + 2, text: lines.join('\n') };
  }

  #edge(line: Line): ElkExtendedEdge {
    const { id, from, to } = line;
    const isUpward = this.#upward.has(id);
    const layoutOptions = {
      'elk.edgeLabels.inline': 'true',
      // Near the state that the line leaves: easier to read, and the drawing is narrower.
      [LABEL_PLACE]: isUpward ? 'HEAD_LAYER' : 'TAIL_LAYER',
    };
    const labels = [{ id: `${id}:label`, ...this.#sizeOf(line, false), layoutOptions }];
    const [source, target] = isUpward ? [to, from] : [from, to];
    return { id, sources: [source], targets: [target], labels };
  }

  /** ELK gives positions relative to the parent, and those of an edge relative to its container. */
  drawing(placed: ElkNode): Drawing {
    const boxes: Record<string, Box> = {};
    const origins = new Map<string, Point>();
    const edges: ElkExtendedEdge[] = [];
    const collect = (node: ElkNode, left: number, top: number) => {
      const [x, y] = [left + (node.x ?? 0), top + (node.y ?? 0)];
      const start = this.#start(node.id);
      origins.set(node.id, [x, y]);
      boxes[node.id] = [
        half(x + start),
        half(y),
        half((node.width ?? 0) - start),
        half(node.height),
      ];
      edges.push(...(node.edges ?? []));
      for (const child of node.children ?? []) collect(child, x, y);
    };
    collect(placed, 0, 0);
    const lines = edges.flatMap((edge): DrawnLine[] => {
      const line = this.#lines.get(edge.id);
      const [left, top] = origins.get(edge.container ?? placed.id) ?? [0, 0];
      const [section] = edge.sections ?? [];
      const end = boxes[`${edge.id}${END}`];
      const [label] = edge.labels ?? [];
      if (!line || !section || !(label ?? end)) return [];
      const { startPoint, bendPoints = [], endPoint } = section;
      const points = [startPoint, ...bendPoints, endPoint].map(
        ({ x, y }): Point => [half(left + x), half(top + y)],
      );
      const drawn = { from: line.from, edges: line.edges, texts: this.#texts.get(edge.id) ?? [] };
      if (end) {
        delete boxes[`${edge.id}${END}`];
        return [{ ...drawn, isShort: true, points: besideDot(points, boxes[line.from]), box: end }];
      }
      if (this.#upward.has(edge.id)) points.reverse();
      return [
        {
          ...drawn,
          points: besideDot(
            besideDot(points, boxes[line.from]).toReversed(),
            boxes[line.to],
          ).toReversed(),
          box: [
            half(left + (label?.x ?? 0)),
            half(top + (label?.y ?? 0)),
            label?.width ?? 0,
            label?.height ?? 0,
          ],
        },
      ];
    });
    const size = { width: half(placed.width), height: half(placed.height) };
    const { [FRAME]: frame, ...states } = boxes;
    return { ...size, boxes: states, lines, ...(frame && { showsRoot: true }) };
  }
}

/**
 * The ELK edge of a shortened line. It ends at an extra node, whose position becomes that of the
 * label.
 */
function shortEdge({ id, from }: Line): ElkExtendedEdge {
  return { id, sources: [from], targets: [`${id}${END}`] };
}

function nodeIn(node: ElkNode, id: string): ElkNode | undefined {
  if (node.id === id) return node;
  for (const child of node.children ?? []) {
    const found = nodeIn(child, id);
    if (found) return found;
  }
  return undefined;
}

/** Invisible edges put each region below the one before. */
function stacked(regions: readonly ElkNode[]): ElkExtendedEdge[] {
  return regions.slice(1).map(({ id }, index) => ({
    id: `${id}${BELOW}`,
    sources: [regions[index]?.id ?? id],
    targets: [id],
  }));
}

/**
 * ELK may start an edge in the space that is reserved for the dot of an initial state. This moves
 * such a start onto the state's box.
 */
function besideDot(points: readonly Point[], box: Box | undefined): readonly Point[] {
  const [first, second, ...others] = points;
  if (!first || !second || !box || others.length < 2) return points;
  const least = box[0] + 10;
  if (first[0] >= least || first[0] !== second[0]) return points;
  return [[least, first[1]], [least, second[1]], ...others];
}

function half(value = 0): number {
  return Math.round(value * 2) / 2;
}
