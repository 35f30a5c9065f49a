// Which code a campaign has measured: its version, its commit and its sources.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../', import.meta.url));
/** Files written by campaigns. */
const WRITTEN = [':!docs/figures', ':!docs/internals/reliability.md'];

/** The version that the checkout releases, or null while its changelog has unreleased changes. */
export function releaseOf(checkout = ROOT) {
  const isUnreleased = /^## \[?Unreleased\b/im.test(read(checkout, 'CHANGELOG.md'));
  return isUnreleased ? null : JSON.parse(read(checkout, 'package.json')).version;
}

/**
 * `version` is that of a release, such as `0.3.0`, and otherwise `after 0.3.0`. `commit` ends in `+`
 * when the working files differ from it. `source` is git's hash of `src/` in that commit, which
 * commits of documents and figures leave unchanged.
 */
export function provenance(checkout = ROOT) {
  // package.json may already have the next version, so the changelog names the last release.
  const [, last] = /^## \[(\d[^\]]*)\]/m.exec(read(checkout, 'CHANGELOG.md'));
  const version = releaseOf(checkout) ?? `after ${last}`;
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

/** Whether the measured code is exactly that of a known commit. */
export function isClean({ commit }) {
  return /^[0-9a-f]+$/.test(commit);
}

function read(checkout, name) {
  return readFileSync(join(checkout, name), 'utf8');
}
