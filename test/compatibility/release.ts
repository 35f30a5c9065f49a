import { buildRelease, RELEASES, type Release, releaseProblem } from '../../harness/release.mjs';
import { allOrFew } from '../support/cases.ts';
import { describeUnless } from '../support/describe-unless.ts';

export const PREVIOUS = RELEASES.at(-1) as Release;
const TESTED = allOrFew(RELEASES, [PREVIOUS]);

export function isSince(first: Release, release: Release): boolean {
  return RELEASES.indexOf(release) >= RELEASES.indexOf(first);
}

/**
 * Declares tests that need the build of a release, whose version is appended to the title. If the
 * git history is missing, the tests are skipped with the reason printed, except in the gate (the
 * full CI run), where they fail. With few cases, only the previous release is tested.
 */
export function describeRelease(release: Release, name: string, tests: () => void): void {
  if (!TESTED.includes(release)) return;
  describeUnless(releaseProblem(release), `${name} ${release}`, tests);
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
export function setup(): void {
  for (const release of TESTED) buildRelease(release);
}
