// Compares the streams of a service with those of Connect and gRPC, with and without encryption.
import { certificates } from '../../../harness/certificates.mjs';
import { withProcesses } from '../../../harness/fleet.mjs';
import { judged, showGoals } from '../../support/goals.mjs';
import { median } from '../../support/rounds.mjs';
import { measureOpenStreams, measureSlowDownload } from './memory.mjs';
import { CHUNK_BYTES } from './methods.mjs';
import { startPair } from './pair.mjs';

const CONNECT = ['@connectrpc/connect', '@connectrpc/connect-node', '@bufbuild/protobuf'];
const OURS = { name: 'chartmesh', file: './chartmesh.mjs' };
const PEERS = [
  { name: 'Connect, HTTP/2', file: './connect.mjs', needs: CONNECT, httpVersion: '2' },
  { name: 'Connect, HTTP/1.1', file: './connect.mjs', needs: CONNECT, httpVersion: '1.1' },
  { name: 'gRPC', file: './grpc.mjs', needs: ['@grpc/grpc-js', '@grpc/proto-loader'] },
];

/** `atMost` is the goal: the ratio of chartmesh's CPU time to that of the best other program. */
const TOKENS = { method: 'tokens', unit: 'us/token', scale: 1, atMost: 0.5 };
const BYTES = { method: 'download', unit: 'ns/byte', scale: 1_000 / CHUNK_BYTES, atMost: 1 };
const LOADS = [
  { name: 'one fast stream', ...TOKENS, itemsPerMs: 50, warmUpMs: 1_500 },
  { name: '200 paced streams', ...TOKENS, streams: 200, everyMs: 40, warmUpMs: 750 },
  // These tokens never travel together. The load before has warmed up the same code.
  { name: '10 paced streams', ...TOKENS, streams: 10, everyMs: 40, warmUpMs: 0 },
  { name: 'download', ...BYTES, itemsPerMs: 2.5, warmUpMs: 750 },
];
const DOWNLOADS = { method: 'download', streams: 100 };
const ASKING_MS = 5_000;

/** Prints the figures and the goals, and returns them. */
export async function compareStreams(packages, options) {
  const needed = [...new Set(PEERS.flatMap(({ needs }) => needs))];
  const problems = new Map(needed.map((name) => [name, packages.problemOf(name)]));
  for (const problem of problems.values()) if (problem) console.log(`skipped: ${problem}`);
  const programs = [OURS, ...PEERS.filter(({ needs }) => !needs.some((n) => problems.get(n)))];
  const tls = certificates();
  const encrypted = programs.map((program) => ({ ...program, tls }));
  const cpu = {
    encrypted: await compareCpu('encrypted', encrypted, options),
    unencrypted: await compareCpu('unencrypted', programs, options),
  };

  const alone = (measure) =>
    withProcesses(async (boot) => measure(await startPair(boot, encrypted[0], false)));
  const asks = await alone(measureAsks);
  show('encrypted, on all cores: ms of a small ask, alone and beside 100 downloads', {
    chartmesh: asks,
  });
  const openMb = await alone(measureOpenStreams);
  show('encrypted: MB of live heap and buffers for 5,000 open streams', { chartmesh: openMb });

  const goals = [
    ...Object.values(cpu).flatMap((found) => found.goals),
    ...(await alone(measureSlowDownload)),
  ];
  showGoals(goals);
  const versions = needed.filter((n) => !problems.get(n)).map((n) => packages.versionOf(n));
  console.log(versions.join(', '));
  const medians = { encrypted: cpu.encrypted.medians, unencrypted: cpu.unencrypted.medians };
  return { versions, cpu: medians, asks, openMb, goals };
}

function compareCpu(title, programs, { rounds, ms, isPinned }) {
  return withProcesses(async (boot) => {
    const pairs = await Promise.all(programs.map((each) => startPair(boot, each, isPinned)));
    const medians = Object.fromEntries(pairs.map(({ name }) => [name, {}]));
    const goals = [];
    for (const load of LOADS) {
      const costs = await takeTurns(pairs, load, rounds, ms);
      for (const [at, { name }] of pairs.entries())
        medians[name][`${load.name}, ${load.unit}`] = median(costs[at]) * load.scale;
      if (pairs.length > 1) goals.push(goalOf(`${title}, ${load.name}`, load, pairs, costs));
    }
    show(`${title}: CPU time of both processes`, medians);
    return { medians, goals };
  });
}

/** Returns the cost of an item for each pair and round. Every other round has the reverse order. */
async function takeTurns(pairs, load, rounds, ms) {
  for (const pair of pairs) await pair.warmUp(load);
  const costs = new Map(pairs.map((pair) => [pair, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const pair of round % 2 === 0 ? pairs : pairs.toReversed())
      costs.get(pair).push(await pair.itemUs(load, ms));
  }
  return [...costs.values()];
}

function goalOf(says, { atMost }, pairs, [ours, ...others]) {
  const [best] = others.toSorted((a, b) => median(a) - median(b));
  const { name } = pairs[1 + others.indexOf(best)];
  const ratios = ours.map((cost, round) => cost / best[round]);
  const found = { measured: median(ratios), from: Math.min(...ratios), to: Math.max(...ratios) };
  return judged(`${says}: CPU time / ${name}`, found, { atMost });
}

async function measureAsks(pair) {
  const alone = await pair.askFor(ASKING_MS / 5);
  return pair.during(DOWNLOADS, async () => {
    const before = await pair.usage();
    const startedAt = performance.now();
    const times = await pair.askFor(ASKING_MS);
    const bytes = ((await pair.usage()).received - before.received) * CHUNK_BYTES;
    return {
      'alone, median': median(alone),
      'beside, median': median(times),
      'beside, p99': times[Math.floor(times.length * 0.99)],
      'beside, longest': times.at(-1),
      asks: times.length,
      'downloaded MB/s': bytes / (performance.now() - startedAt) / 1_000,
    };
  });
}

function show(title, rows) {
  const rounded = (row) =>
    Object.fromEntries(Object.entries(row).map(([name, of]) => [name, Number(of.toPrecision(3))]));
  console.log(title);
  console.table(
    Object.fromEntries(Object.entries(rows).map(([name, row]) => [name, rounded(row)])),
  );
}
