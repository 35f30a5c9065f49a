/**
 * Tests do not judge speed, because other programs may use the processor at any time. They hand
 * their measurements to the campaigns `timing` and `networks`, which run them on an idle machine.
 */
import { appendFileSync } from 'node:fs';

/** A campaign names the file in which it collects measurements. */
const figuresFile = process.env.CHARTMESH_FIGURES;
/** Only a failing test waits this long. */
const PATIENCE_MS = 60_000;

/** Appends a line for the campaign that runs this test, if one does. */
export function writeFigure(line: object): void {
  if (figuresFile) appendFileSync(figuresFile, `${JSON.stringify(line)}\n`);
}

/** Reports a measurement. Its limit is in `campaigns/timing/limits.mjs`, under the same name. */
export function measure(name: string, value: number): void {
  writeFigure({ name, value });
}

/**
 * Returns the timeout for a wait that takes at most `usualMs` on an idle machine. In a timing
 * campaign that is `usualMs`, and otherwise a minute more. A time of 0 stays 0, to check for an
 * event in the past.
 */
export function deadlineMs(usualMs: number): number {
  return figuresFile || usualMs === 0 ? usualMs : usualMs + PATIENCE_MS;
}
