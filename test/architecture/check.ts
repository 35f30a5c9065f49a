import { circleProblems, fileCircleProblems } from './folders.ts';
import { habitProblems, nameProblem } from './habits.ts';
import { importsOf } from './imports.ts';
import { directionProblem, placeProblem } from './layers.ts';
import { packageProblem } from './packages.ts';
import { privateProblems } from './privates.ts';

/**
 * Checks every layout rule on a source tree, given as paths and contents. Returns one line per
 * violation.
 */
export function violationsIn(files: ReadonlyMap<string, string>): readonly string[] {
  const single = [...files].flatMap(([path, text]) => {
    const whole = [placeProblem(path), nameProblem(path)].filter(isText);
    const imports = importsOf(text).flatMap((imported) =>
      [directionProblem(path, imported), packageProblem(path, imported)]
        .filter(isText)
        .map((problem) => ({ line: imported.line, text: problem })),
    );
    const lines = [...imports, ...habitProblems(path, text), ...privateProblems(path, text)].sort(
      (a, b) => a.line - b.line,
    );
    return [
      ...whole.map((problem) => `${path}: ${problem}`),
      ...lines.map((problem) => `${path}:${problem.line}: ${problem.text}`),
    ];
  });
  return [...single, ...circleProblems(files), ...fileCircleProblems(files)];
}

function isText(value: string | null): value is string {
  return value !== null;
}
