import type { TestProject } from 'vitest/node';
import { buildRelease, RELEASES, type Release, releaseProblem } from '../../harness/release.mjs';
import { describeUnless } from '../support/describe-unless.ts';

export const PREVIOUS = RELEASES.at(-1) as Release;

export function isSince(first: Release, release: Release): boolean {
  return RELEASES.indexOf(release) >= RELEASES.indexOf(first);
}

/**
 * Declares tests that need the build of a release, whose commit is appended to the title. If the
 * git history is missing, the tests are skipped with the reason printed, except in the gate (the
 * full CI run), where they fail. Tests with any release but the previous one get the tag `full`.
 */
export function describeRelease(release: Release, name: string, tests: () => void): void {
  const tags = release === PREVIOUS ? [] : ['full'];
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
  const needed = globalConfig.tagsFilter?.includes('!full') ? [PREVIOUS] : RELEASES;
  for (const release of needed) buildRelease(release);
}
