import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildRelease, releaseFolder, releaseProblem } from '../../campaigns/support/release.mjs';

/** The variants with nodes of release 1a1867f. None where the history lacks the release. */
export function ofRelease(variants) {
  if (variants.length === 0) return [];
  const problem = releaseProblem('1a1867f');
  if (problem !== null) {
    console.log(`release: skipped: ${problem}`);
    return [];
  }
  buildRelease('1a1867f');
  const parts = pathToFileURL(join(releaseFolder('1a1867f'), 'dist/parts.js')).href;
  return variants.map((variant) => ({ ...variant, parts }));
}
