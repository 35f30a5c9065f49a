/** Runs one program on a release and on today's build. */
import { execFileSync } from 'node:child_process';
import { type Build, folderOf } from './member.ts';

/**
 * Returns what the program prints as JSON on each build, with the release first. The program is an
 * ES module that imports the package by its name, and runs in a process of its own.
 */
export function outputsOf(release: Build, program: string): unknown[] {
  const args = ['--no-warnings', '--input-type=module', '--eval', program];
  return ([release, 'today'] as const).map((build) =>
    JSON.parse(
      execFileSync(process.execPath, args, {
        cwd: folderOf(build),
        encoding: 'utf8',
        timeout: 60_000,
      }),
    ),
  );
}

/** Like `outputsOf`, for a program that leaves its outcome in the variable `result`. */
export function resultsOf(release: Build, program: string): unknown[] {
  return outputsOf(release, `${program}\nconsole.log(JSON.stringify(result));`);
}
