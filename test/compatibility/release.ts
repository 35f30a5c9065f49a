import {
  buildRelease,
  LAST_RELEASE,
  RELEASES,
  type Release,
  releaseProblem,
} from '../../harness/release.mjs';
import { allOrFew } from '../support/cases.ts';
import { describeUnless } from '../support/describe-unless.ts';
import type { Build } from './member.ts';

const TESTED = allOrFew(RELEASES, [LAST_RELEASE]);

export function isSince(first: Release, build: Build): boolean {
  return build === 'today' || RELEASES.indexOf(build) >= RELEASES.indexOf(first);
}

/**
 * Declares tests that need the build of a release, whose version is appended to the title. If the
 * git history is missing, the tests are skipped with the reason printed, except in the gate (the
 * full CI run), where they fail. With few cases, only the last release is tested.
 */
export function describeRelease(release: Release, name: string, tests: () => void): void {
  if (!TESTED.includes(release)) return;
  describeUnless(releaseProblem(release), `${name} ${release}`, tests);
}

/** For tests of mixed clusters, rollbacks and programs, which only the last release is promised. */
export function describeLastRelease(name: string, tests: () => void): void {
  describeRelease(LAST_RELEASE, name, tests);
}

/** Declares the same tests for each release from `since` on, whose data today's build must open. */
export function describeUpgrades(
  name: string,
  since: Release,
  tests: (release: Release) => void,
): void {
  for (const release of RELEASES.filter((each) => isSince(since, each))) {
    describeRelease(release, `${name}, after an upgrade from`, () => tests(release));
  }
}

/** Like `describeUpgrades`, and also for a rollback from today's build to the last release. */
export function describeDeploys(
  name: string,
  since: Release,
  tests: (from: Build, to: Build) => void,
): void {
  describeUpgrades(name, since, (release) => tests(release, 'today'));
  describeLastRelease(`${name}, after a rollback to`, () => tests('today', LAST_RELEASE));
}

/** Vitest calls this function once, before the first test of the project. */
export function setup(): void {
  for (const release of TESTED) buildRelease(release);
}
