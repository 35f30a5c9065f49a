// Measures messages between two processes. Each round measures all variants in turn, including the
// raw connection and the last release.
//   node bench/messaging/run.mjs [--rounds 5] [--ms 1000] [--unpinned] [--only handler,release]
//     [--payloads small,1k,64k,1m] [--phases one,64,256,sends] [--json file]
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { certificates } from '../../harness/certificates.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease } from '../support/release.mjs';
import { duels, rowsOf, short } from '../support/rounds.mjs';
import { goalsOf, LARGE } from './goals.mjs';

const values = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  unpinned: flag,
  /** Selects the variants whose name contains one of these texts. */
  only: text('', 'parts of names, with commas', () => true),
  payloads: text('small,1k,64k,1m', 'names with commas', () => true),
  phases: text('one,64,256,sends', 'names with commas', () => true),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});

const SMALL = ['small'];
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const ours = { file: file('chartmesh.mjs') };
const entity = {
  file: file('entity.mjs'),
  only: SMALL,
  phases: ['one', '64'],
  firstWarmUpSeconds: 6,
};
const COLLECTIONS = { collectGarbage: true, flags: ['--expose-gc'], only: ['64k', '1m'] };
const isWanted = ({ name }) =>
  name.startsWith('raw') || values.only.split(',').some((part) => name.includes(part));
const TODAY = [
  { name: 'raw', file: file('raw.mjs') },
  { name: 'raw, loaded', file: file('raw.mjs'), isLoaded: true, only: LARGE },
  { name: 'raw, secret', file: file('raw.mjs'), secret: true, only: LARGE },
  { name: 'handler', ...ours, target: 'handler' },
  { name: 'handler, secret', ...ours, target: 'handler', secret: true },
  { name: 'handler, loaded', ...ours, target: 'handler', isLoaded: true, only: LARGE },
  { name: 'handler, collections', ...ours, target: 'handler', ...COLLECTIONS },
  { name: 'handler, TLS', ...ours, target: 'handler', tls: certificates(), only: SMALL },
  { name: 'fromTransition', ...ours, target: 'transition', only: SMALL },
  { name: 'machine', ...ours, target: 'machine', only: SMALL },
  { name: 'machine that changes', ...ours, target: 'changing', only: SMALL },
  { name: 'entity', ...entity, target: 'reply' },
  { name: 'entity, answer in an action', ...entity, target: 'action' },
];
const RELEASE = [
  { name: 'release', ...ours, target: 'handler' },
  { name: 'release, secret', ...ours, target: 'handler', secret: true },
  { name: 'release, machine', ...ours, target: 'machine', only: SMALL },
];
const VARIANTS = [...TODAY.filter(isWanted), ...ofRelease(RELEASE.filter(isWanted))];

const { rounds, ms, unpinned, json } = values;
const payloads = values.payloads.split(',');
const phases = values.phases.split(',');
const found = await duels(VARIANTS, { rounds, isPinned: !unpinned, ms, payloads, phases });
const rows = rowsOf(found, payloads, 'raw');

console.table(
  rows.map(({ payload, variant, medians, ratios }) => ({
    payload,
    variant,
    ...Object.fromEntries(
      Object.entries(medians).map(([metric, value]) => [
        metric,
        `${short(value)} (${ratios[metric].toFixed(2)})`,
      ]),
    ),
  })),
);

const goals = goalsOf(rows, !unpinned);
showGoals(goals);

const results = { machine: machine(), pinned: !unpinned, rounds, ms, goals, rows };
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(JSON.stringify(results));
