// Which code a campaign has measured: its version, its commit and its sources.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../', import.meta.url));
/** Files written by campaigns. */
const WRITTEN = [':!docs/figures', ':!docs/internals/reliability.md'];

/** The version that the checkout releases, or null while its changelog has unreleased changes. */
export function releaseOf(checkout = ROOT) {
  const isUnreleased = /^## \[?Unreleased\b/im.test(read(checkout, 'CHANGELOG.md'));
  return isUnreleased ? null : versionOf(checkout);
}

/**
 * `commit` ends in `+` when the working files differ from it. `source` is git's hash of `src/` in
 * that commit, which commits of documents and figures leave unchanged.
 */
export function provenance(checkout = ROOT) {
  const version = versionOf(checkout);
  const git = (...args) =>
    execFileSync('git', args, { cwd: checkout, encoding: 'utf8', stdio: 'pipe' }).trim();
  try {
    const changes = git('status', '--porcelain', '-uno', '--', '.', ...WRITTEN);
    const commit = `${git('rev-parse', '--short', 'HEAD')}${changes === '' ? '' : '+'}`;
    return { version, commit, source: git('rev-parse', 'HEAD:./src') };
  } catch {
    return { version, commit: 'unknown', source: 'unknown' };
  }
}

/** Whether the history of `branch` contains exactly the measured code, so that anybody can check it. */
export function isInHistory({ commit }, branch, checkout = ROOT) {
  const args = ['merge-base', '--is-ancestor', commit, branch];
  return spawnSync('git', args, { cwd: checkout }).status === 0;
}

/** Why results of the checkout must not be recorded, or null. */
export function recordingObstacle(checkout = ROOT) {
  const measured = provenance(checkout);
  if (isInHistory(measured, 'main', checkout)) return null;
  return `--record needs a commit of the branch main without changes, and this is ${measured.commit}. Commit and merge your work first, because nobody could check the results otherwise.`;
}

function versionOf(checkout) {
  return JSON.parse(read(checkout, 'package.json')).version;
}

function read(checkout, name) {
  return readFileSync(join(checkout, name), 'utf8');
}
