// One cluster of real nodes on loopback grows from size to size. At each size it idles, replaces
// some members, and loses one node by a kill and one by a freeze. Then Serf does the same.
// It needs Linux, and exits with 1 if chartmesh reports a false `nodeDown` or a phase fails.
//
//   npm run bench -- growth [--nodes 50,100,150,200] [--serf 20] [--processes 3] [--json file]
//
// With `--release`, it only compares idle nodes with those of the last release.
import { writeFileSync } from 'node:fs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { chartmesh } from './chartmesh.mjs';
import { IdleComparison } from './release.mjs';
import { serf } from './serf.mjs';
import { HEARTBEAT_MS, Trial } from './trial.mjs';

const PHASES = ['form', 'idle', 'replace', 'kill', 'freeze'];
const PHASE_LIMIT_MS = 900_000;

const sizesIn = (list) => (list === '' ? [] : list.split(',').map(Number));
const isRising = (size, at, all) => Number.isInteger(size) && size > (all[at - 1] ?? 2);
const sizes = (fallback) =>
  text(fallback, 'rising numbers from 3 with commas, or nothing', (list) =>
    sizesIn(list).every(isRising),
  );
const options = readOptions({
  nodes: sizes('50,100,150,200'),
  serf: sizes('20'),
  processes: whole(3, { max: 1_000 }),
  'idle-seconds': whole(15, { max: 3_600 }),
  release: flag,
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});
// A part of an interval would contain either all heartbeats or none.
const idleMs = Math.ceil((options['idle-seconds'] * 1_000) / HEARTBEAT_MS) * HEARTBEAT_MS;

/** The figures by their name, and then by system and size. */
const table = {};
const problems = [];
console.log(machine());
try {
  // Look for Serf first, so that its absence does not fail the run after several minutes.
  const agents = options.serf === '' || options.release ? null : await serf();
  const own = sizesIn(options.nodes);
  if (own.length > 0) {
    const trial = options.release
      ? await IdleComparison.start(options.processes, own.at(-1), idleMs)
      : new Trial(await chartmesh(options.processes, own.at(-1)), idleMs);
    await measure('chartmesh', trial, own);
    const { falseDowns } = trial;
    if (falseDowns > 0) problems.push(`chartmesh reported ${falseDowns} false nodeDown`);
  }
  if (agents) await measure('Serf', new Trial(agents, idleMs), sizesIn(options.serf));
} catch (error) {
  problems.push(error.message);
}
console.table(table);
for (const problem of problems) console.error(problem);
const results = { machine: machine(), options, table, problems };
if (options.json) writeFileSync(options.json, `${JSON.stringify(results, null, 2)}\n`);
// Any remaining nodes end with this process.
process.exit(problems.length > 0 ? 1 : 0);

async function measure(product, trial, wanted) {
  for (const size of wanted) {
    const column = `${product}, ${size}`;
    const record = (name, value) => {
      table[name] = { ...table[name], [column]: value };
      console.log(`  ${name}: ${value}`);
    };
    try {
      for (const phase of PHASES.filter((name) => name in trial)) {
        console.log(`${Math.round(process.uptime())} s: ${column} nodes: ${phase}`);
        const figures = await Promise.race([trial[phase](size), timeLimit(phase)]);
        for (const [name, value] of Object.entries(figures)) record(name, +value.toPrecision(3));
      }
    } finally {
      record('false nodeDown so far', trial.falseDowns);
    }
  }
  await trial.end();
}

function timeLimit(phase) {
  const ms = PHASE_LIMIT_MS + 10 * idleMs;
  const error = new Error(`the phase '${phase}' has not ended after ${ms} ms`);
  return new Promise((_, reject) => setTimeout(reject, ms, error));
}
