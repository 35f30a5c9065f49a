import {
  buildRelease,
  RELEASES,
  type Release,
  releaseProblem,
} from '../../campaigns/support/release.mjs';
import { describeUnless } from '../support/describe-unless.ts';

/** Skips the tests and prints the reason if the git history is missing; with CI set they fail. */
export function describeRelease(release: Release, name: string, tests: () => void): void {
  describeUnless(releaseProblem(release), `${name} ${release}`, tests);
}

/** The same tests for each release. */
export function describeReleases(name: string, tests: (release: Release) => void): void {
  for (const release of RELEASES) describeRelease(release, name, () => tests(release));
}

/** Vitest calls this function once, before the first test of the project. */
export function setup(): void {
  for (const release of RELEASES) buildRelease(release);
}
