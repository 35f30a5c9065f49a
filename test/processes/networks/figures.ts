/**
 * Records the measurements and goals of the tests on real networks, for the tables that the
 * campaigns `networks` and `timing` print. A test fails on a wrong count or size. Only the
 * campaigns judge whether something was fast enough.
 */
import { expect, type TestOptions, test } from 'vitest';
import { writeFigure } from '../../support/timing.ts';

/** The full form of a test, which `npm run campaign -- networks` asks for, takes minutes. */
export const isFull = process.env.CHARTMESH_NETWORKS === 'full';

/** Picks a count or duration: `short` in the gate, `full` in the full form. */
export function inForm<T>(short: T, full: T): T {
  return isFull ? full : short;
}

/** A test that only the campaign `networks` and `.ci/run --full` have time for. */
export function fullTest(name: string, options: TestOptions, work: () => Promise<void>): void {
  if (isFull) test(`${name} (full form)`, options, work);
}

/** Prints a remark, and adds it to the campaign's table of measurements. */
export function remark(text: string): void {
  console.log(text);
  writeFigure({ remark: text });
}

/** Records the figure before it asserts, so that the table also shows a missed goal. */
export function note(what: string, goal: string, measured: string, ok: boolean): void {
  writeFigure({ what, goal, measured, ok });
  expect(ok, `${what}: ${goal}, measured ${measured}`).toBe(true);
}

export function atMost(what: string, limit: number, value: number, unit: string): void {
  note(what, `at most ${limit} ${unit}`, `${shown(value)} ${unit}`, value <= limit);
}

/** A goal for speed, which a busy machine may miss. The test goes on. */
export function speedGoal(what: string, limit: number, value: number, unit = 'ms'): void {
  const [goal, measured] = [`at most ${limit} ${unit}`, `${shown(value)} ${unit}`];
  writeFigure({ what, goal, measured, ok: value <= limit });
}

/**
 * Records the range of the values. The test fails if one is below `least`. `most` is only a speed
 * goal, which does not fail the test.
 */
export function within(
  what: string,
  [least, most]: readonly [number, number],
  values: readonly number[],
  unit = 'ms',
): void {
  const [low, high] = [Math.min(...values), Math.max(...values)];
  const range = low === high ? shown(low) : `${shown(low)} to ${shown(high)}`;
  const [goal, measured] = [`${least} to ${most} ${unit}`, `${range} ${unit}`];
  writeFigure({ what, goal, measured, ok: low >= least && high <= most });
  expect(low, what).toBeGreaterThanOrEqual(least);
}

export function exactly(what: string, wanted: number, value: number): void {
  note(what, wanted === 0 ? 'none' : `${wanted}`, `${value}`, value === wanted);
}

/** The 99th percentile. */
export function p99(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * 0.99) - 1] ?? Number.NaN;
}

function shown(value: number): string {
  return `${Math.round(value * 10) / 10}`;
}
