/** Draws a chart. What its states and arrows show is up to a `Painter`. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Chart, ChartState } from '../../../inventory/chart.ts';
import type { Drawn } from '../../drawing/drawings.ts';
import type { Box, DrawnLine } from '../../drawing/graph.ts';
import { Empty } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { sleep } from '../parts/platform.ts';
import { get } from '../parts/requests.ts';
import { messageOf, NODE_CHARTS, titleOf } from '../parts/words.ts';
import { headPath, linePath } from './shapes.ts';
import { Viewport } from './viewport.tsx';

export interface StatePaint {
  readonly look: string;
  /** The text after the state's name in its tooltip, which screen readers also read. */
  readonly says: string;
  readonly href: string;
  readonly count?: string | undefined;
  /** The number of the transition that entered the state. */
  readonly seq?: number | undefined;
  readonly time?: string | undefined;
}

export interface Painter {
  state(state: ChartState, chart: Chart): StatePaint;
  /**
   * Returns the CSS classes of a line. It is also called for each label of the line, with only that
   * label's edge.
   */
  line(line: Pick<DrawnLine, 'from' | 'edges'>, chart: Chart): string;
  /** Replaces the label of a delay. */
  delay?(event: string): string | undefined;
  /** Drawn above the arrows. */
  overlay?(lines: readonly DrawnLine[]): ComponentChildren;
}

const NARROW_PX = 640;
const RETRY_MS = 2_000;

const FAILURES = {
  timeout: 'Its layout took too long. Reload the page in ten minutes to try again.',
  error: 'The layout library failed on it, and the log of the server has the error.',
} as const;

/**
 * The loaded drawings, by machine, chart hash and width. The cache needs no limit, because a page
 * shows few charts, and a reload empties it.
 */
const cache = new Map<string, Drawn>();

function useDrawn(machine: string, hash: string) {
  const width = innerWidth < NARROW_PX ? 'narrow' : 'wide';
  const key = `${machine} ${hash} ${width}`;
  const [failure, setFailure] = useState<string>();
  const [, setLoaded] = useState('');
  useEffect(() => {
    if (cache.has(key) || failure !== undefined) return;
    const load = () => get<Drawn>('chart', { machine }, `&width=${width}`);
    // Retry once before showing an error, because a node may be busy for a moment.
    load()
      .catch(() => sleep(RETRY_MS).then(load))
      .then(
        (drawn) => {
          cache.set(key, drawn);
          setLoaded(key);
        },
        (error) => setFailure(messageOf(error)),
      );
  }, [key, machine, width, failure]);
  return { drawn: cache.get(key), failure, retry: () => setFailure(undefined) };
}

interface Props {
  machine: string;
  hash: string;
  painter: Painter;
  /** Whenever this changes, the chart scrolls to the state that matters most. */
  focus?: unknown;
}

export function ChartDrawing({ machine, hash, painter, focus }: Props) {
  const { drawn, failure, retry } = useDrawn(machine, hash);
  if (failure !== undefined) {
    return (
      <Empty icon="alert" title="The chart cannot be drawn">
        {failure}{' '}
        <button type="button" class="link" onClick={retry}>
          Try again
        </button>
      </Empty>
    );
  }
  if (!drawn) return <p class="placeholder">Drawing the chart …</p>;
  const { chart, drawing, advice } = drawn;
  if (drawn.failure) {
    return (
      <Empty icon="alert" title="The chart cannot be drawn">
        {FAILURES[drawn.failure]} The rest of this page does not depend on it.
      </Empty>
    );
  }
  if (!drawing) {
    return (
      <Empty icon="chart" title="Drawing needs the package elkjs">
        Run <code>{advice}</code> in the project that serves this page.
      </Empty>
    );
  }
  const { boxes, lines, showsRoot } = drawing;
  const parents = new Set(chart.states.map(({ parent }) => parent));
  const states = chart.states.flatMap((state) => {
    const box = boxes[state.id];
    if (!box || (state.parent === null && !showsRoot)) return [];
    const parent = chart.states.find(({ id }) => id === state.parent);
    const paint = state.parent === null ? rootPaint(machine) : painter.state(state, chart);
    return [{ state, parent, box, paint, isOuter: parents.has(state.id) }];
  });
  // Highlighted arrows come last, so that no other arrow covers them.
  const painted = lines
    .map((line, index) => ({ line, index, look: painter.line(line, chart) }))
    .sort((a, b) => Number(a.look.includes('taken')) - Number(b.look.includes('taken')));
  const outer = states.filter(({ isOuter }) => isOuter);
  const draw = () => (
    <>
      {outer.map((each) => (
        <StateBox key={each.state.id} {...each} />
      ))}
      {painted.map(({ line, index, look }) => (
        <g key={index} class={`edge ${look}`}>
          <path class="halo" d={linePath(line.points)} />
          <path class="line" d={linePath(line.points)} />
          {!line.isShort && <path class="head" d={headPath(line.points)} />}
        </g>
      ))}
      {painter.overlay?.(lines)}
      {painted.map(({ line, index, look }) => (
        <Label key={index} chart={chart} line={line} look={look} painter={painter} />
      ))}
      {outer.map((each) => (
        <Title key={each.state.id} {...each} />
      ))}
      {states.map((each) => !each.isOuter && <StateBox key={each.state.id} {...each} />)}
    </>
  );
  return (
    <Viewport
      label={`Chart of ${titleOf(machine)}`}
      size={drawing}
      startsFitted={machine in NODE_CHARTS}
      focus={focus}
      draw={draw}
    />
  );
}

/** The root is active as long as the instance lives, so it has nothing to show but its name. */
function rootPaint(machine: string): StatePaint {
  return { look: 'root', says: ', the whole machine', href: href({ machine }) };
}

interface StateProps {
  state: ChartState;
  parent: ChartState | undefined;
  box: Box;
  paint: StatePaint;
  isOuter: boolean;
}

function StateBox({ state, parent, box: [x, y, width, height], paint, isOuter }: StateProps) {
  const { id, name, type, invokes } = state;
  const shape = isOuter ? (parent?.type === 'parallel' ? 'outer region' : 'outer') : 'leaf';
  const inset = (by: number) => ({
    x: x + by,
    y: y + by,
    width: width - 2 * by,
    height: height - 2 * by,
    rx: (isOuter ? 12 : 8) - by,
  });
  const right = x + width - 10;
  const seqWidth = 10 + 6.5 * String(paint.seq).length;
  const detail = type === 'history' ? 'history state' : invokes.join(', ');
  const hasSecondLine = detail !== '' || paint.time !== undefined;
  const baseline = y + (hasSecondLine ? 18 : 25.5);
  const fullName = parent?.parent ? `${parent.name} › ${name}` : name;
  return (
    <a class={`state ${shape} ${paint.look}`} href={paint.href}>
      <title>{fullName + paint.says}</title>
      {parent?.initial === id && (
        <g class="start">
          <circle cx={x - 15} cy={y + 21} r="3.5" />
          <path d={`M${x - 14},${y + 20.4}h7v-2.4l6,3l-6,3v-2.4h-7z`} />
        </g>
      )}
      <rect class="ring" {...inset(-4)} />
      <rect class="box" {...inset(0)} />
      {type === 'final' && <rect class="inner" {...inset(3)} />}
      {!isOuter && (
        <>
          <text class="name" x={x + 10} y={baseline}>
            {name}
          </text>
          <text class="count" x={right} y={baseline}>
            {paint.count}
          </text>
          <text class="calls" x={x + 10} y={y + 33}>
            {detail}
          </text>
          <text class="time" x={right} y={y + 33}>
            {paint.time}
          </text>
          {paint.seq !== undefined && (
            <g class="seq" transform={`translate(${right + 4 - seqWidth} ${baseline - 12.5})`}>
              <rect width={seqWidth} height="16" rx="8" />
              <text x={seqWidth / 2} y="11.8">
                {paint.seq}
              </text>
            </g>
          )}
        </>
      )}
    </a>
  );
}

/**
 * The title of a compound state. It is drawn after the arrows, because arrows to inner states cross
 * it.
 */
function Title({ state, box: [x, y, width], paint }: StateProps) {
  return (
    <g class={`outer-title ${paint.look}`}>
      <text x={x + 12} y={y + 21}>
        {state.parent === null ? 'in any state' : state.name}
      </text>
      <text class="count" x={x + width - 12} y={y + 21}>
        {paint.count}
      </text>
    </g>
  );
}

interface LabelProps {
  chart: Chart;
  line: DrawnLine;
  look: string;
  painter: Painter;
}

function Label({ chart, line, look, painter }: LabelProps) {
  const [x, y, width, height] = line.box;
  const nameOf = (id: string) => chart.states.find((state) => state.id === id)?.name ?? id;
  const targets = [...new Set(line.edges.flatMap((edge) => chart.edges[edge]?.to ?? []))];
  const target = targets.map(nameOf).join(', ');
  const texts = line.texts.flatMap(({ lines, delay, edge }, index) => {
    const countdown = delay === null ? undefined : painter.delay?.(delay);
    const shown = countdown === undefined ? lines : [`${index > 0 ? 'or ' : ''}${countdown}`];
    const isOther =
      line.texts.length > 1 && painter.line({ ...line, edges: [edge] }, chart) !== look;
    return shown.map((text, row) => ({ key: `${edge} ${row}`, text, isOther }));
  });
  const says = `${nameOf(line.from)} to ${target}: ${texts.map(({ text }) => text).join(' ')}`;
  if (line.isShort) texts.push({ key: 'target', text: `→ ${target}`, isOther: false });
  return (
    // biome-ignore lint/a11y/noInteractiveElementToNoninteractiveRole: a group is not interactive
    <g class={`label ${look}`} role="img" aria-label={says}>
      <rect x={x} y={y} width={width} height={height} rx="5" />
      {texts.map(({ key, text, isOther }, index) => (
        <text key={key} class={isOther ? 'other' : ''} x={x + width / 2} y={y + 12 + index * 14}>
          {text}
        </text>
      ))}
    </g>
  );
}
