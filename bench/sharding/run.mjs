// Measures keyed requests over each carrier, to an owner in the same process and in another
// process. Compares plain asks, the raw connection, request and reply over NATS, and the last
// release.
//   node bench/sharding/run.mjs [--rounds 5] [--ms 1000] [--unpinned] [--payloads small,bytes,1k]
//     [--json file]
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { natsServerVersion } from '../support/nats-server.mjs';
import { ofRelease } from '../support/release.mjs';
import { duels, nodeCommand, rowsOf, short } from '../support/rounds.mjs';
import { goalsOf } from './goals.mjs';

const { rounds, ms, unpinned, json, ...values } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  unpinned: flag,
  payloads: text('small,bytes,1k', 'some of small, bytes and 1k, with commas', (names) =>
    /^(?:small|bytes|1k)(?:,(?:small|bytes|1k)){0,2}$/.test(names),
  ),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});

const METRICS = ['x1 asks/s', 'x64 asks/s', 'x256 asks/s'];
/** Limit for computing the new owners of all shards. */
const MAX_JOIN_MS = 20;
const CLIENT = '@nats-io/transport-node';
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const keyed = { file: file('keyed.mjs') };
const plain = { file: file('../messaging/chartmesh.mjs'), target: 'handler' };

const VARIANTS = [
  { name: 'raw', file: file('../messaging/raw.mjs') },
  { name: 'plain ask', ...plain },
  { name: 'plain ask, bytes', ...plain, asked: 'bytes' },
  { name: 'plain ask, as a request', ...plain, target: 'request', asked: 'request' },
  { name: 'memory, local', ...keyed, carrier: 'memory', isLocal: true },
  { name: 'mesh, local', ...keyed, carrier: 'mesh', isLocal: true },
  { name: 'mesh, remote', ...keyed, carrier: 'mesh' },
  ...ofRelease([
    { name: 'release, memory', ...keyed, carrier: 'memory', isLocal: true },
    { name: 'release, mesh', ...keyed, carrier: 'mesh' },
  ]),
];
const OVER_NATS = [
  { name: 'NATS, local', ...keyed, carrier: 'nats', isLocal: true },
  { name: 'NATS, remote', ...keyed, carrier: 'nats' },
  { name: 'bare NATS', file: file('nats.mjs') },
];

const server = natsServerVersion();
if (server === null) console.log('NATS is left out: nats-server is not installed');
const variants = server === null ? VARIANTS : [...VARIANTS, ...OVER_NATS];
const payloads = values.payloads.split(',');
const shared = { rounds, isPinned: !unpinned, ms, payloads, phases: ['1', '64', '256'] };
const rows = rowsOf(await duels(variants, shared), payloads, 'plain ask');

console.table(
  rows.map(({ payload, variant, medians, ratios, spreads }) => ({
    payload,
    variant,
    ...Object.fromEntries(
      METRICS.map((metric) => [metric, `${short(medians[metric])} (${ratios[metric].toFixed(2)})`]),
    ),
    'spread at 64': `${Math.round(spreads['x64 asks/s'] * 100)} %`,
  })),
);

const goals = goalsOf(rows);
const said = (value) => (value < 10 ? value.toFixed(2) : short(value));
const owners = JSON.parse(execFileSync(...nodeCommand([file('join.mjs')], !unpinned)));
const isInTime = owners.joinMs <= MAX_JOIN_MS;
console.log(
  `${isInTime ? 'ok' : 'MISSED'}: a tenth node joins, 4,096 shards: ${owners.joinMs.toFixed(1)} ms, ` +
    `goal ${MAX_JOIN_MS} ms; one leaves: ${owners.leaveMs.toFixed(1)} ms`,
);
for (const { payload, says, measured, goal, ok, isRegression } of goals) {
  const failure = isRegression ? 'REGRESSION' : 'MISSED';
  console.log(`${ok ? 'ok' : failure}: ${payload}: ${says}: ${said(measured)}, goal ${said(goal)}`);
}
if (goals.some(({ isRegression }) => isRegression)) process.exitCode = 1;

const versions = server === null ? [] : [server, `${CLIENT} ${versionOf(CLIENT)}`];
const results = {
  machine: machine(),
  versions,
  pinned: !unpinned,
  rounds,
  ms,
  goals,
  owners,
  rows,
};
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(JSON.stringify(results));

function versionOf(name) {
  const manifest = new URL(`../../node_modules/${name}/package.json`, import.meta.url);
  return JSON.parse(readFileSync(manifest, 'utf8')).version;
}
