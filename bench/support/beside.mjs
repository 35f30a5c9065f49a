// The option `--release`, with which a benchmark measures a release beside today's build.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { text } from '../../harness/options.mjs';
import { buildRelease, RELEASES, releaseFolder } from '../../harness/release.mjs';

export const releaseOption = (fallback) =>
  text(fallback, `one of ${RELEASES.join(', ')}`, (given) => RELEASES.includes(given));

/** Builds the release, and returns the URL of its `dist/`. Without a release, that of today. */
export function distOf(release) {
  if (release === undefined) return new URL('../../dist/', import.meta.url).href;
  buildRelease(release);
  return pathToFileURL(join(releaseFolder(release), 'dist/')).href;
}
