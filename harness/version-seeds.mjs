// A campaign that always plays the same seeds finds nothing new, and one with random seeds cannot be
// repeated. So each version has a block of seeds of its own, which its pre-releases share.
import { readFileSync } from 'node:fs';

const BLOCK = 10_000;
/** Seeds up to this one belong to no version. Campaigns take their fixed seeds from them. */
export const LAST_FIXED_SEED = 1_000_000;
const VERSION = /^(\d)\.(\d\d?)\.(\d\d?)(?:[-+].+)?$/;

/**
 * The first and the last of `count` seeds that no other version plays. The digits of a seed show
 * its version: the seeds of 1.3.0 begin at 103,000,001, and those of 1.3.1 at 103,010,001.
 *
 * @param {number} count At most 10,000.
 * @param {string} [version] Default: the version in package.json.
 * @returns {[first: number, last: number]}
 */
export function versionSeeds(count, version = packageVersion()) {
  if (!Number.isInteger(count) || count < 1 || count > BLOCK)
    throw new RangeError(`a version has 1 to ${BLOCK} seeds, not ${count}`);
  const [, major, minor, patch] = (VERSION.exec(version) ?? []).map(Number);
  const before = ((major * 100 + minor) * 100 + patch) * BLOCK;
  if (!(before >= LAST_FIXED_SEED))
    throw new RangeError(`only the versions from 0.1.0 to 9.99.99 have seeds, not ${version}`);
  return [before + 1, before + count];
}

function packageVersion() {
  return JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')).version;
}
