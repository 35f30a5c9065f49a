import { describe, test } from 'vitest';

/**
 * Set by `.ci/run` if it installs the programs. `CI` would also be set on machines without them.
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
  readonly tags?: string[];
}

/**
 * Tests that need a program or a system. `problem` names the missing one, and is null when all is
 * there. With a problem, `tests` is not called, so it may use the program to build its tables. One
 * test then stands for the suite: it is skipped with the reason, or fails in `.ci/run`.
 */
export function describeUnless(
  problem: string | null,
  name: string,
  tests: () => void,
  { mustRun = areProgramsRequired, tags = [] }: Options = {},
): void {
  const fate = fateOf(problem, mustRun);
  if (fate === 'run') return void describe(name, { tags }, tests);
  test(name, { tags }, ({ task, skip }) => {
    if (fate === 'fail') throw new Error(problem ?? undefined);
    // The JSON report has a test's `meta`, but not its note.
    Object.assign(task.meta, { missing: problem });
    skip(problem ?? undefined);
  });
}
