// Compares requests and sends with other messaging packages, the raw connection and the last
// release, with both processes on one core. Then compares streams, which `--only streams` selects.
//   node bench/peers/run.mjs [--rounds 5] [--ms 1000] [--unpinned] [--payloads small,1k,64k,1m]
//     [--only nats] [--beside folder] [--json file]
import { existsSync, writeFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { Packages } from '../../harness/packages.mjs';
import { machine } from '../support/machine.mjs';
import { natsServerVersion } from '../support/nats-server.mjs';
import { ofRelease } from '../support/release.mjs';
import { duels, rowsOf, short } from '../support/rounds.mjs';
import { compareStreams } from './streams/compare.mjs';

const values = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  unpinned: flag,
  payloads: text('small,1k,64k,1m', 'some of small, 1k, 64k and 1m, with commas', (names) =>
    /^(?:small|1k|64k|1m)(?:,(?:small|1k|64k|1m)){0,3}$/.test(names),
  ),
  /** Selects the packages whose name begins with this text, or the streams. */
  only: text('', 'the beginning of a name, or streams', () => true),
  /** Another commit, which then takes the place of the last release. */
  beside: text(undefined, 'the folder of a built checkout', (path) =>
    existsSync(`${path}/dist/parts.js`),
  ),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});

/** The least ratio of chartmesh's rate to the rate of each package. */
const goalOf = (payload, metric) => (payload === 'small' && metric === 'x64 asks/s' ? 5 : 1);
/** Larger payloads have no goal: their speed depends mostly on when V8 collects. */
const JUDGED_PAYLOADS = ['small', '1k'];
/**
 * The lowest allowed rate of small asks, as a fraction of that of an earlier commit. Runs of the
 * same code differ by a tenth.
 */
const SHARE_OF_EARLIER = 0.9;
const JUDGED = ['x64 asks/s', 'sends/s'];
const METRICS = ['one p50 us', 'x64 asks/s', 'sends/s', 'x64 cpu s/M'];
const PHASES = ['one', '64', 'sends'];
const file = (name) => fileURLToPath(new URL(name, import.meta.url));

const ours = file('../messaging/chartmesh.mjs');
const earlier = { name: 'earlier', file: ours, target: 'handler' };
const OURS = [
  { name: 'raw', file: file('../messaging/raw.mjs') },
  { name: 'chartmesh', file: ours, target: 'handler' },
  { name: 'service', file: ours, target: 'method', phases: ['one', '64'] },
  { name: 'async service', file: ours, target: 'method', isAsync: true, phases: ['one', '64'] },
  ...(values.beside === undefined
    ? ofRelease([earlier])
    : [{ ...earlier, parts: pathToFileURL(`${values.beside}/dist/parts.js`).href }]),
];
const PEERS = [
  { name: 'moleculer', needs: ['moleculer'] },
  { name: 'nats', needs: ['nats'], server: natsServerVersion },
  { name: 'grpc', needs: ['@grpc/grpc-js', '@grpc/proto-loader'] },
  { name: 'zeromq', needs: ['zeromq'] },
].filter(({ name }) => name.startsWith(values.only));

const packages = new Packages(fileURLToPath(new URL('.', import.meta.url)));
const problem = packages.install();
if (problem !== null) console.log(`npm install: ${problem}`);

const { rounds, ms, unpinned, json } = values;
/** Streams have 32 combinations of program and load, so their slices are shorter. */
const measureStreams = () =>
  compareStreams(packages, { rounds, ms: 0.4 * ms, isPinned: !unpinned });
if (values.only === 'streams') {
  const results = {
    machine: machine(),
    pinned: !unpinned,
    rounds,
    ms,
    streams: await measureStreams(),
  };
  if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
  process.exit();
}

const peers = PEERS.map((peer) => ({ ...peer, skipped: skipped(peer) }));
for (const { name, skipped } of peers) if (skipped) console.log(`${name}: skipped: ${skipped}`);
const present = peers.filter((peer) => peer.skipped === null);

function skipped({ needs, server }) {
  const missing = needs.map((name) => packages.problemOf(name)).find((problem) => problem !== null);
  if (missing) return missing;
  return server && server() === null ? 'nats-server is not installed' : null;
}

const payloads = values.payloads.split(',');
const others = present.map(({ name }) => ({ name, file: file(`${name}.mjs`) }));
const found = await duels([...OURS, ...others], {
  rounds,
  isPinned: !unpinned,
  ms,
  payloads,
  phases: PHASES,
});
const rows = rowsOf(found, payloads, 'chartmesh');

/**
 * The advantage of chartmesh as a ratio: chartmesh's rate to the package's rate, or the package's
 * time to chartmesh's time.
 */
const gain = (metric, ratio) => (metric.endsWith('/s') ? 1 / ratio : ratio);

const cell = ({ medians, ratios }, metric) =>
  medians[metric] === undefined
    ? '-'
    : `${short(medians[metric])} (${gain(metric, ratios[metric]).toFixed(1)} x)`;

for (const payload of payloads) {
  console.log(payload);
  const own = rows.filter((row) => row.payload === payload);
  console.table(
    Object.fromEntries(
      own.map((row) => [
        row.variant,
        Object.fromEntries(METRICS.map((metric) => [metric, cell(row, metric)])),
      ]),
    ),
  );
}
for (const { name } of present.filter(({ server }) => server)) {
  console.log(`${name}: its processor time leaves out the server in between`);
}

const judge = ({ payload, variant, ratios }, metric, goal) => {
  const measured = gain(metric, ratios[metric]);
  return { peer: variant, payload, metric, goal, measured, ok: measured >= goal };
};
const goals = rows.flatMap((row) => {
  const { payload, variant } = row;
  if (variant === 'earlier' && payload === 'small')
    return judge(row, 'x64 asks/s', SHARE_OF_EARLIER);
  const isPeer = present.some(({ name }) => name === variant);
  if (!isPeer || !JUDGED_PAYLOADS.includes(payload)) return [];
  return JUDGED.map((metric) => judge(row, metric, goalOf(payload, metric)));
});
for (const row of rowsOf(found, payloads, 'service')) {
  if (row.variant !== 'moleculer' || row.payload !== 'small') continue;
  goals.push({ ...judge(row, 'x64 asks/s', 5), metric: 'x64 calls of a service/s' });
}
for (const { peer, payload, metric, goal, measured, ok } of goals) {
  const says = `${payload}, ${metric}: ${measured.toFixed(2)} x ${peer}, goal ${goal} x`;
  console.log(`${ok ? 'ok' : 'MISSED'}: ${says}`);
}

const versions = present.flatMap(({ needs, server }) => [
  ...needs.map((name) => packages.versionOf(name)),
  ...(server ? [server()] : []),
]);
const results = {
  machine: machine(),
  versions,
  skipped: Object.fromEntries(peers.flatMap((p) => (p.skipped ? [[p.name, p.skipped]] : []))),
  pinned: !unpinned,
  rounds,
  ms,
  goals,
  rows: rows.map(({ payload, variant, medians, ratios, spreads }) => ({
    payload,
    variant,
    ...Object.fromEntries(
      Object.entries({ medians, ratios, spreads }).map(([name, of]) => [name, chosen(of)]),
    ),
  })),
  streams: values.only === '' ? await measureStreams() : undefined,
};
console.log(versions.join(', '));
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(JSON.stringify(results));

/** The rows of the tables. */
function chosen(of) {
  return Object.fromEntries(METRICS.map((metric) => [metric, of[metric]]));
}
