// The last release is the baseline of all benchmarks.
import { pathToFileURL } from 'node:url';
import {
  buildRelease,
  LAST_RELEASE,
  releaseFolder,
  releaseProblem,
} from '../../harness/release.mjs';

export const TODAYS_DIST = new URL('../../dist/', import.meta.url).href;

/** Builds the last release, and returns the URL of its `dist/`. Throws without a git history. */
export function releaseDist() {
  const problem = releaseProblem(LAST_RELEASE);
  if (problem !== null) throw new Error(problem);
  buildRelease(LAST_RELEASE);
  return pathToFileURL(`${releaseFolder(LAST_RELEASE)}/dist/`).href;
}

/** Whether the git history has the last release. Otherwise prints that it is skipped. */
export function hasRelease() {
  const problem = releaseProblem(LAST_RELEASE);
  if (problem !== null) console.log(`release: skipped: ${problem}`);
  return problem === null;
}

/** Returns copies of the variants that run on the last release, or none if it cannot be built. */
export function ofRelease(variants) {
  if (variants.length === 0 || !hasRelease()) return [];
  const dist = releaseDist();
  return variants.map((variant) => ({ ...variant, dist, parts: `${dist}parts.js` }));
}
