import type { TestProject } from 'vitest/node';
import {
  buildRelease,
  RELEASES,
  type Release,
  releaseProblem,
} from '../../campaigns/support/release.mjs';
import { describeUnless } from '../support/describe-unless.ts';

const PREVIOUS = RELEASES.slice(-1);

/**
 * Skips the tests and prints the reason if the git history is missing; with CI set they fail. Tests
 * with any release but the previous one get the tag `full`.
 */
export function describeRelease(release: Release, name: string, tests: () => void): void {
  const tags = PREVIOUS.includes(release) ? [] : ['full'];
  describeUnless(releaseProblem(release), `${name} ${release}`, tests, { tags });
}

/** The same tests for each release, or for those from `since` on. */
export function describeReleases(
  name: string,
  tests: (release: Release) => void,
  { since }: { readonly since?: Release } = {},
): void {
  for (const release of RELEASES.slice(since ? RELEASES.indexOf(since) : 0)) {
    describeRelease(release, name, () => tests(release));
  }
}

/** Vitest calls this function once, before the first test of the project. */
export function setup({ globalConfig }: TestProject): void {
  const needed = globalConfig.tagsFilter?.includes('!full') ? PREVIOUS : RELEASES;
  for (const release of needed) buildRelease(release);
}
