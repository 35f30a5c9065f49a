// The gate: `npm run verify`. Runs all checks for a change, one after another, and stops at the
// first failure. `--no-tests` skips the tests after a separate test run.
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { run as runProgram } from '../campaigns/support/child-process.mjs';
import { flag, readOptions } from '../campaigns/support/options.mjs';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const options = readOptions({ 'no-tests': flag });
/** Biome also colours output outside of a terminal. */
const plain = process.stdout.isTTY ? [] : ['--colors=off'];
const PACK_DIR = '.tmp/pack';
/** Slower commands would be run less often. */
const USUAL_S = { tests: 120, verify: 900 };

const steps = [
  { name: 'lint and format', run: () => tool('biome', 'ci', '.', '--error-on-warnings', ...plain) },
  { name: 'types', run: () => tool('tsc', '-p', 'tsconfig.json') },
  // The shop adds to the interface `Kinds`, which would hold for all other files, too.
  { name: 'types of the shop', run: () => tool('tsc', '-p', 'examples/shop') },
  { name: 'build', run: () => call(process.execPath, 'scripts/build.mjs') },
  {
    name: 'tests',
    run: () => tool('vitest', 'run', '--project=!gate*', '--tagsFilter=!slow'),
    skip: options['no-tests'],
  },
  { name: 'slow tests', run: () => tool('vitest', 'run', '--project=unit', '--tagsFilter=slow') },
  { name: 'tests that take long', run: () => tests('gate-long') },
  { name: 'tests that need quiet', run: () => tests('gate-quiet') },
  { name: 'real networks, what the tests left out', run: fullNetworks },
  { name: 'bad weather as where there are no namespaces', run: proxiedWeather },
  {
    name: 'planted mistakes fit the source',
    run: () => call(process.execPath, 'scripts/sim-mutants.mjs', '--check'),
  },
  { name: 'simulation', run: () => call(process.execPath, 'scripts/sim.mjs') },
  { name: 'pack', run: pack },
  { name: 'package rules (publint)', run: () => tool('publint', 'run', tarball(), '--strict') },
  { name: 'unused code (knip)', run: () => tool('knip') },
  {
    name: 'the installed package, and the examples',
    run: () => tests('gate'),
  },
  {
    name: 'compatibility with the releases',
    run: () => tests('gate-compatibility'),
  },
];

const startedMs = performance.now();
for (const { name, run, skip } of steps) {
  if (skip) {
    console.log(`-- ${name}: left out`);
    continue;
  }
  console.log(`-- ${name}`);
  const stepStartedMs = performance.now();
  const status = await run();
  console.log(`-- ${name}: ${status === 0 ? 'ok' : 'FAILED'} in ${seconds(stepStartedMs)}\n`);
  warnIfSlow(name, stepStartedMs);
  if (status !== 0) process.exit(1);
}
console.log(`verify: ok in ${seconds(startedMs)}`);
warnIfSlow('verify', startedMs);

function warnIfSlow(name, sinceMs) {
  const usualS = USUAL_S[name] ?? Number.POSITIVE_INFINITY;
  if (performance.now() - sinceMs <= usualS * 1_000) return;
  console.log(
    `-- ${name}: slower than ${usualS} s: the machine was busy, or something has become slow\n`,
  );
}

/** In CI with a report of its own, for the line that counts all tests. */
function tests(project) {
  process.env.CHARTMESH_REPORT = `.tmp/tests-${project}.json`;
  const status = tool('vitest', 'run', '--project', project);
  delete process.env.CHARTMESH_REPORT;
  return status;
}

function fullNetworks() {
  const files = ['test/networks/pause.test.ts', 'test/networks/slow-receiver.test.ts'];
  return networks('CHARTMESH_NETWORKS', 'full', '--testNamePattern', 'full form', ...files);
}

function proxiedWeather() {
  return networks('CHARTMESH_WEATHER', 'proxy', 'test/networks/loss.test.ts');
}

async function networks(setting, value, ...only) {
  process.env[setting] = value;
  const status = await tool(
    'vitest',
    'run',
    '--project',
    'gate-quiet',
    '--reporter',
    'dot',
    ...only,
  );
  delete process.env[setting];
  return status;
}

async function call(command, ...args) {
  const { status } = await runProgram(command, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  return status ?? 1;
}

function tool(name, ...args) {
  return call(`node_modules/.bin/${name}`, ...args);
}

/** An earlier step has built dist/, so the package's build script need not repeat the build. */
function pack() {
  rmSync(PACK_DIR, { recursive: true, force: true });
  mkdirSync(PACK_DIR, { recursive: true });
  const quiet = ['--ignore-scripts', '--silent', '--pack-destination', PACK_DIR];
  return call('npm', 'pack', ...quiet);
}

function tarball() {
  const [name] = readdirSync(PACK_DIR).filter((file) => file.endsWith('.tgz'));
  return `${PACK_DIR}/${name}`;
}

function seconds(sinceMs) {
  return `${((performance.now() - sinceMs) / 1_000).toFixed(1)} s`;
}
