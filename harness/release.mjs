/** Builds the releases from the git history, for tests and benchmarks beside today's build. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** The commit of each release. The first three share the version 0.1.0, so they get a suffix. */
export const COMMITS = {
  '0.1.0-a': '1a1867fbefab16968fc83556b7be455532da5233',
  '0.1.0-b': '66eb89d54559c0ec3fb51d5948af2b529a3370bf',
  '0.1.0-c': '1e0283a1f7cba02cf80686c3cc0bf3acc64eb460',
  '0.2.0': '121bcbefb535580d472dbec372ddbeb464a5d23e',
  '0.3.0': 'e7da767b6d60bf653ee74882d2fe2dfc3c28c80a',
  '0.4.0': 'fb84526cc6c642ee6aeaab2ebe2833158b1716a6',
  '0.5.0': 'e189fb7967c39f8d7212924f98e668a6bb3cab32',
  '0.6.0': '7119e73815c3b1360c00432a25dfa7a3a089c5ab',
  '0.7.0': '3e7ea980fa4305dc2885352037129113cafd921c',
  '1.0.0': 'a24a56e36f6dd63dcb6732b8221621c08a3015df',
  '1.1.0': '4b71fb387c1de9e82a39f827cab8de89562300be',
  '1.2.0': '1719fe30858948c3c44e8bf06240ed587139b516',
  '1.3.0': 'be155f649fc2a7b2d8ca300cd72bc139396fb63e',
  '2.0.0': '047534a39c861c5defc088d4bbfbead43e8b3a4c',
};
/** The build reads these files. */
const PARTS = [
  ...['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json'],
  ...['src', 'scripts/build.mjs'],
];
/** The build also reads one of these files. It has the first path in releases up to 0.7.0. */
const BUILT_PARTS = ['campaigns/support/parts.ts', 'harness/parts.ts'];
/** The programs of the last release, which the tests run with today's package. */
const PROGRAMS = ['docs', 'examples', 'test/examples/examples.test.ts', 'test/types'];
/** Packages of the build; the release imports others. */
const BUILD_TOOLS = ['esbuild', 'typescript', '@types/node'];

/** Oldest first. */
export const RELEASES = Object.keys(COMMITS);
/** The only release whose nodes are promised to run beside today's, and the baseline of speed. */
export const LAST_RELEASE = RELEASES.at(-1);

export function releaseFolder(release, checkout = ROOT) {
  return join(checkout, '.tmp', `release-${release}`);
}

/** The reason why the release cannot be built in this checkout, or null. */
export function releaseProblem(release, checkout = ROOT) {
  if (existsSync(releaseFolder(release, checkout))) return null;
  try {
    git(checkout, 'cat-file', '-e', `${COMMITS[release]}^{commit}`);
    return null;
  } catch {
    return `the git history lacks release ${release}: a shallow clone, or no clone`;
  }
}

/** Builds the release, unless it is built already or cannot be built. */
export function buildRelease(release) {
  if (releaseProblem(release) !== null) return;
  const folder = releaseFolder(release);
  if (existsSync(folder)) {
    provideModules(folder);
    return;
  }
  // An interrupted build leaves no folder with the final name.
  const fresh = `${folder}.${process.pid}`;
  mkdirSync(fresh, { recursive: true });
  try {
    const built = git(ROOT, 'ls-tree', '--name-only', COMMITS[release], ...BUILT_PARTS);
    const parts = [...PARTS, String(built).trim(), ...(release === LAST_RELEASE ? PROGRAMS : [])];
    const archive = git(ROOT, 'archive', '--format=tar', COMMITS[release], ...parts);
    execFileSync('tar', ['-x', '-C', fresh], { input: archive });
    provideModules(fresh);
    execFileSync(process.execPath, ['scripts/build.mjs'], { cwd: fresh, stdio: 'inherit' });
    renameSync(fresh, folder);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
}

/**
 * Links the checkout's packages if their versions are those of the release, else installs others.
 */
function provideModules(folder) {
  const modules = join(folder, 'node_modules');
  const isLinked = lstatSync(modules, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
  if (hasSameVersions(folder)) {
    if (!existsSync(modules)) symlinkSync(join(ROOT, 'node_modules'), modules, 'dir');
    return;
  }
  if (isLinked) rmSync(modules);
  if (existsSync(modules)) return;
  execFileSync('npm', ['ci', '--ignore-scripts', '--silent'], { cwd: folder, stdio: 'inherit' });
}

function hasSameVersions(folder) {
  const { dependencies, peerDependencies } = read(join(folder, 'package.json'));
  const { packages } = read(join(folder, 'package-lock.json'));
  const names = [...Object.keys({ ...dependencies, ...peerDependencies }), ...BUILD_TOOLS];
  // An optional peer that the release has not locked, such as better-sqlite3, may have any version.
  const locked = names.filter((name) => `node_modules/${name}` in packages);
  return locked.every((name) => {
    const manifest = join(ROOT, 'node_modules', name, 'package.json');
    const installed = existsSync(manifest) ? read(manifest).version : undefined;
    return installed === packages[`node_modules/${name}`].version;
  });
}

function read(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

function git(cwd, ...args) {
  return execFileSync('git', args, { cwd, stdio: 'pipe', maxBuffer: 2 ** 28 });
}
