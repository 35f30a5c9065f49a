// Goals with both processes on one core. Rates must be high, times low.
import { judged } from '../support/goals.mjs';

const RAW = 'raw';
const PLAIN = 'handler';
const RATES = ['x64 asks/s', 'sends/s'];
/** Larger payloads have no goal: their speed depends mostly on when V8 collects. */
const MEDIUM = ['1k', '1k-objects'];
export const LARGE = [...MEDIUM, '64k', '1m', '64k-objects', '1m-objects'];

/**
 * `of` names a variant: the goal is then a ratio to its figure. Without `of`, the goal is an
 * absolute figure.
 */
const GOALS = [
  { variant: PLAIN, metric: 'x64 asks/s', of: RAW, atLeast: 0.6 },
  { variant: PLAIN, metric: 'x256 asks/s', of: RAW, atLeast: 0.75 },
  { variant: PLAIN, metric: 'sends/s', of: RAW, atLeast: 0.6 },
  { variant: 'machine', metric: 'x64 asks/s', of: RAW, atLeast: 0.3 },
  { variant: 'machine', metric: 'x256 asks/s', of: RAW, atLeast: 0.3 },
  { variant: 'handler, secret', metric: 'x64 asks/s', of: PLAIN, atLeast: 0.8 },
  { variant: 'handler, TLS', metric: 'x64 asks/s', of: PLAIN, atLeast: 0.8 },
  { variant: PLAIN, metric: 'one p50 us', of: RAW, atMost: 1.4 },
  { variant: 'handler, secret', metric: 'one p50 us', of: RAW, atMost: 1.4 },
  { variant: PLAIN, metric: 'x64 cpu s/M', atMost: 5 },
  ...RATES.flatMap((metric) => [
    // Runs of the same code differ by a tenth.
    ...['small', ...MEDIUM].map((payload) => ({
      payload,
      variant: PLAIN,
      metric,
      of: 'release',
      atLeast: 0.9,
    })),
    ...MEDIUM.flatMap((payload) =>
      ['', ', loaded', ', secret'].map((kind) => ({
        payload,
        variant: PLAIN + kind,
        metric,
        of: RAW + kind,
        atLeast: 0.8,
      })),
    ),
  ]),
];

/**
 * Judges the goals of the measured variants. The goals apply only if both processes share one core,
 * so the result is otherwise empty.
 */
export function goalsOf(rows, isPinned) {
  const figures = new Map(
    rows.map(({ payload, variant, medians }) => [`${payload}: ${variant}`, medians]),
  );
  if (!isPinned) return [];
  return GOALS.flatMap(({ payload = 'small', variant, metric, of, ...bounds }) => {
    const figure = figures.get(`${payload}: ${variant}`)?.[metric];
    const base = of === undefined ? 1 : figures.get(`${payload}: ${of}`)?.[metric];
    if (figure === undefined || base === undefined) return [];
    const measured = figure / base;
    const says = `${payload}: ${variant}, ${metric}${of === undefined ? '' : ` / ${of}`}`;
    return [judged(says, { measured }, { ...bounds, ofRelease: of === 'release' })];
  });
}
