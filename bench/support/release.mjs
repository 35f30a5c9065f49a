import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildRelease, releaseFolder, releaseProblem } from '../../harness/release.mjs';

/**
 * Returns copies of the variants that run on the build of a release, or none if the git history
 * lacks that release.
 */
export function ofRelease(variants, release = '0.1.0-a') {
  if (variants.length === 0) return [];
  const problem = releaseProblem(release);
  if (problem !== null) {
    console.log(`release: skipped: ${problem}`);
    return [];
  }
  buildRelease(release);
  const parts = pathToFileURL(join(releaseFolder(release), 'dist/parts.js')).href;
  return variants.map((variant) => ({ ...variant, parts }));
}
