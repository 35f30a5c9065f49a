/**
 * Shows the progress of `npm test` in at most 20 lines. Each reporter of Vitest prints either
 * nothing until the end, or something for each of the many files or tests.
 */
import type { Reporter } from 'vitest/node';

const MAX_LINES = 20;

/** The line to print when `done` of `total` files have finished, or null if none is due. */
export function progressLine(done: number, total: number): string | null {
  const isDue = done === total || done % Math.ceil(total / MAX_LINES) === 0;
  return isDue ? ` ${done} of ${total} test files have finished` : null;
}

export function progressReporter(): Reporter {
  let [done, total] = [0, 0];
  return {
    onTestRunStart(files) {
      [done, total] = [0, files.length];
    },
    onTestModuleEnd() {
      done += 1;
      const line = progressLine(done, total);
      if (line !== null) console.log(line);
    },
  };
}
