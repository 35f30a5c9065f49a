// Measures the time of each part of the simulation, in one process: `npm run sim -- profile`.
//
//   npm run sim -- profile --seeds 1..40     the seeds to run
//   npm run sim -- profile --record          writes docs/figures
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { fork } from '../../harness/child-process.mjs';
import { flag, range, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { EXEC_ARGV } from '../../harness/seed-workers.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const { seeds } = readOptions({ seeds: range('1..40', { min: 0 }), record: flag });
const [from, to] = seeds;
const FOLDER = '.tmp/sim-profile';
const FILE = `${FOLDER}/worker.mjs`;
/** Smaller shares are not listed. */
const MIN_SHARE = 0.01;

rmSync(FOLDER, { recursive: true, force: true });
mkdirSync(FOLDER, { recursive: true });
await bundle(FILE);
const startedMs = performance.now();
await run();
const seconds = (performance.now() - startedMs) / 1_000;
tell(shares());

async function run() {
  const profiled = ['--cpu-prof', '--cpu-prof-dir', FOLDER, ...EXEC_ARGV];
  const child = fork(FILE, { execArgv: profiled });
  child.send({ from, to, nodes: undefined, shrinkRuns: 0, tail: 0 });
  child.on('message', ({ isIdle }) => isIdle && child.disconnect());
  const [code] = await once(child, 'exit');
  if (code !== 0) throw new Error(`the simulation ended with ${code}`);
}

/** The share of each source file in the running time. */
function shares() {
  const file = readdirSync(FOLDER).find((name) => name.endsWith('.cpuprofile'));
  const { nodes, samples, timeDeltas } = JSON.parse(readFileSync(`${FOLDER}/${file}`, 'utf8'));
  const placeOf = placesOfLines();
  const places = new Map(nodes.map(({ id, callFrame }) => [id, placeOf(callFrame)]));
  const times = new Map();
  let total = 0;
  for (const [index, id] of samples.entries()) {
    const place = places.get(id);
    if (place === null) continue;
    total += timeDeltas[index];
    times.set(place, (times.get(place) ?? 0) + timeDeltas[index]);
  }
  return [...times]
    .map(([place, time]) => ({ place, share: time / total }))
    .sort((a, b) => b.share - a.share);
}

/** The bundle has the name of each source file above its code. */
function placesOfLines() {
  const folders = [];
  let folder = 'the bundle';
  for (const line of readFileSync(FILE, 'utf8').split('\n')) {
    const [, path] = /^\/\/ ((?:src|test)\/.+)$/.exec(line) ?? [];
    if (path) folder = path.split('/').slice(0, 2).join('/').replace(/\.ts$/, '');
    folders.push(folder);
  }
  return ({ functionName, url, lineNumber }) => {
    if (functionName === '(idle)' || functionName === '(program)') return null;
    if (functionName === '(garbage collector)') return 'collecting garbage';
    if (url.endsWith(FILE)) return folders[lineNumber];
    const [, name] = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url) ?? [];
    return name ?? 'Node.js';
  };
}

function tell(all) {
  const large = all.filter(({ share }) => share >= MIN_SHARE);
  report({
    name: 'simulation-profile',
    title: 'Where the simulation of clusters spends its time',
    seeds: `${from} to ${to}`,
    rows: large.map(({ place, share }) => ({
      ...{ what: place, goal: 'none set', ok: true },
      measured: `${(share * 100).toFixed(0)} %`,
    })),
    notes: [`${((seconds / (to - from + 1)) * 1_000).toFixed(0)} ms a seed, under the profiler.`],
  });
}
