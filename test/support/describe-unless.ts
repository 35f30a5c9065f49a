import { describe, test } from 'vitest';

/** Decides how to treat tests with a prerequisite. `problem` names what is missing, if anything. */
export function fateOf(problem: string | null, mustRun: boolean): 'run' | 'fail' | 'skip' {
  if (problem === null) return 'run';
  return mustRun ? 'fail' : 'skip';
}

interface Options {
  /** Whether a problem fails the tests. Default: only in CI. */
  readonly mustRun?: boolean;
  readonly tags?: string[];
}

/**
 * Tests that need a program or a system. `problem` names the missing one, and is null when all is
 * there. With a problem the tests are skipped, and the reason is printed. In CI they fail instead.
 */
export function describeUnless(
  problem: string | null,
  name: string,
  tests: () => void,
  { mustRun = Boolean(process.env.CI), tags = [] }: Options = {},
): void {
  const fate = fateOf(problem, mustRun);
  if (fate === 'run') describe(name, { tags }, tests);
  else if (fate === 'fail') {
    test(name, { tags }, () => {
      throw new Error(problem ?? undefined);
    });
  } else {
    console.log(`skipped: ${name} (${problem})`);
    describe.skip(`${name} (${problem})`, { tags }, tests);
  }
}
