import {
  buildRelease,
  RELEASES,
  type Release,
  releaseProblem,
} from '../../campaigns/support/release.mjs';
import { describeUnless } from '../support/describe-unless.ts';

/** Skips the tests and prints the reason if the git history is missing; with CI set they fail. */
export function describeRelease(
  release: Release,
  name: string,
  tests: () => void,
  tags: string[] = [],
): void {
  describeUnless(releaseProblem(release), `${name} ${release}`, tests, { tags });
}

interface Selection {
  /** The oldest release to test. Default: the first. */
  readonly since?: Release;
  /** Releases whose tests get the tag `full`. */
  readonly full?: readonly Release[];
}

/** The same tests for each release. */
export function describeReleases(
  name: string,
  tests: (release: Release) => void,
  { since, full = [] }: Selection = {},
): void {
  for (const release of RELEASES.slice(since ? RELEASES.indexOf(since) : 0)) {
    describeRelease(release, name, () => tests(release), fullIf(full.includes(release)));
  }
}

/** The tags of a test that the gate may leave to `.ci/run --full`. */
export const fullIf = (isRedundant: boolean) => (isRedundant ? ['full'] : []);

/** Vitest calls this function once, before the first test of the project. */
export function setup(): void {
  for (const release of RELEASES) buildRelease(release);
}
