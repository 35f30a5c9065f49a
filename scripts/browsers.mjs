// Checks that the entries for browsers use nothing that the oldest supported browsers lack.
// Usage: node scripts/browsers.mjs [ENTRY...]
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build, transform } from 'esbuild';

/** The versions that docs/entities/browser.md promises. */
const BROWSERS = ['chrome100', 'edge100', 'firefox97', 'safari15.4'];
/** The build redirects the imports of XState to the last of these files. */
const ENTRIES = ['src/client/index.ts', 'src/machine.ts', 'src/xstate/installed.ts'];
/** These browsers have all of ES2022, except `Intl.Segmenter` and shared memory. */
const MISSING_LIBRARIES = /lib\.(?:es2022\.intl|\w+\.sharedmemory)\.d\.ts$/;
const PLATFORM = 'scripts/browsers/platform.d.ts';
/** "Cannot find namespace" concerns a type, as in `Temporal.Instant`, so no browser meets it. */
const UNKNOWN_NAMESPACE = 'TS2503';

const given = process.argv.slice(2).map((path) => resolve(path));
process.chdir(join(import.meta.dirname, '..'));
mkdirSync('.tmp', { recursive: true });

const loaded = await filesLoadedBy(given.length > 0 ? given : ENTRIES);
const problems = [
  ...(await Promise.all(loaded.map(syntaxProblems))).flat(),
  ...libraryProblems(loaded.filter((path) => path.endsWith('.ts'))),
];
if (problems.length > 0) {
  console.error(problems.join('\n'));
  console.error(`Browsers load these files, so they must run in ${BROWSERS.join(', ')}.`);
  console.error(`If all of these have an API of the web, declare it in ${PLATFORM}.`);
  process.exitCode = 1;
}

/** Follows the imports of values. One of a module of Node.js fails here. */
async function filesLoadedBy(entryPoints) {
  const { metafile } = await build({
    entryPoints,
    absWorkingDir: process.cwd(),
    bundle: true,
    platform: 'browser',
    format: 'esm',
    outdir: '.tmp',
    write: false,
    metafile: true,
    logLevel: 'silent',
  });
  return Object.keys(metafile.inputs);
}

/** Syntax is too new if esbuild has to rewrite it for the browsers, or cannot. */
async function syntaxProblems(path) {
  const source = readFileSync(path, 'utf8');
  const linesFor = async (target) => {
    const loader = path.endsWith('.ts') ? 'ts' : 'js';
    return (await transform(source, { loader, target })).code.split('\n');
  };
  try {
    const rewritten = new Set(await linesFor(BROWSERS));
    const line = (await linesFor('esnext')).find((each) => !rewritten.has(each));
    return line === undefined ? [] : [`${path}: this syntax is too new: ${line.trim()}`];
  } catch (error) {
    return [`${path}: ${error.message}`];
  }
}

/**
 * Compiles the files with only what the browsers have. The compiler also follows imports of types
 * into files for Node.js. So their errors are dropped, and `noLib` ignores the libraries that they
 * refer to.
 */
function libraryProblems(paths) {
  const libraries = compile([PLATFORM], { lib: ['es2022'] }, '--listFilesOnly').filter(
    (path) => /lib\.[\w.]+\.d\.ts$/.test(path) && !MISSING_LIBRARIES.test(path),
  );
  const own = new Set([PLATFORM, ...paths]);
  return compile([...libraries, ...own], { lib: null, noLib: true }).filter((line) => {
    const [, file, code] = /^(?:(.+?)\(\d+,\d+\): )?error (TS\d+)/.exec(line) ?? [];
    // An error outside the sources means that the compiler has not checked them.
    if (code === undefined || code === UNKNOWN_NAMESPACE) return false;
    return own.has(file) || !file?.startsWith('src/');
  });
}

/** Returns the lines that the compiler prints. */
function compile(files, options, ...flags) {
  using folder = mkdtempDisposableSync('.tmp/browsers-');
  const project = {
    extends: resolve('tsconfig.json'),
    compilerOptions: { target: 'es2022', types: [], ...options },
    files: files.map((path) => resolve(path)),
    include: [],
  };
  writeFileSync(join(folder.path, 'tsconfig.json'), JSON.stringify(project));
  const command = [
    'node_modules/typescript/bin/tsc',
    '-p',
    folder.path,
    '--pretty',
    'false',
    ...flags,
  ];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' });
  if (status !== 0 && !stdout.includes('error TS')) throw new Error(`tsc failed: ${stderr}`);
  return stdout.split(/\r?\n/);
}
