import { describe, test } from 'vitest';

/**
 * Whether a missing external program fails its tests. `.ci/run` sets the variable if it installs
 * those programs. The variable `CI` would not do, because it is also set on machines without them.
 */
export const areProgramsRequired = Boolean(process.env.CHARTMESH_REQUIRE_PROGRAMS);

/** Decides how to treat tests with a prerequisite. `problem` names what is missing, if anything. */
export function fateOf(problem: string | null, mustRun: boolean): 'run' | 'fail' | 'skip' {
  if (problem === null) return 'run';
  return mustRun ? 'fail' : 'skip';
}

interface Options {
  /** Whether a problem fails the tests. Default: only in `.ci/run`. */
  readonly mustRun?: boolean;
}

/**
 * Declares tests that need an external program or a certain system. `problem` says what is missing,
 * and is null if nothing is. With a problem, `tests` is not called, so `tests` may use the program
 * while it declares its cases. A single test then replaces the suite: it is skipped with the
 * reason, or fails in `.ci/run`.
 */
export function describeUnless(
  problem: string | null,
  name: string,
  tests: () => void,
  { mustRun = areProgramsRequired }: Options = {},
): void {
  const fate = fateOf(problem, mustRun);
  if (fate === 'run') return void describe(name, tests);
  test(name, ({ task, skip }) => {
    if (fate === 'fail') throw new Error(problem ?? undefined);
    // The reason also goes into `meta`, because Vitest's JSON report omits the note of a skipped
    // test.
    Object.assign(task.meta, { missing: problem });
    skip(problem ?? undefined);
  });
}
