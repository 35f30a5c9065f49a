// Benchmark of membership: the time to form a mesh, the time to notice a loss, and the costs of an
// idle node and of guests.
//   node bench/membership/run.mjs [--rounds 5] [--idle-seconds 10] [--only guests] [--json file]
//     [--release], with which the part `idle` measures the last release too
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { createGuest } from '../../dist/index.js';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { machine } from '../support/machine.mjs';
import { releaseDist, TODAYS_DIST } from '../support/release.mjs';
import { BenchNode, endFleet, startFleet } from './fleet.mjs';

const PARTS = {
  mesh: ['Full mesh, milliseconds after the last start() call', measureMesh],
  detection: ['Detection, milliseconds after the signal, at every survivor', measureDetection],
  idle: ['Idle', measureIdle],
  guests: ['Guests, milliseconds until one has joined', measureGuests],
};

const { rounds, json, only, release, ...rest } = readOptions({
  release: flag,
  rounds: whole(5, { max: 1_000 }),
  'idle-seconds': whole(10, { max: 3_600 }),
  only: text(undefined, Object.keys(PARTS).join(' or '), (name) => Object.hasOwn(PARTS, name)),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});
const idleMs = rest['idle-seconds'] * 1_000;
const now = () => Number(process.hrtime.bigint()) / 1e6;
const SECRET = 'a benchmark secret of 32 bytes!!';

const results = {
  machine: machine(),
  mesh: [],
  detection: [],
  idle: [],
  guests: [],
};

function spread(numbers) {
  const sorted = [...numbers].sort((a, b) => a - b);
  const round = (value) => Math.round(value * 10) / 10;
  return {
    median: round(sorted[Math.floor(sorted.length / 2)]),
    min: round(sorted[0]),
    max: round(sorted.at(-1)),
  };
}

async function measureMesh() {
  for (const size of [2, 5, 10]) {
    for (const secret of [undefined, SECRET]) {
      const times = [];
      for (let round = 0; round < rounds; round++) {
        const { nodes, meshMs } = await startFleet(size, { clusterSecret: secret });
        times.push(meshMs);
        await endFleet(nodes);
      }
      const row = { processes: size, secret: secret !== undefined, ...spread(times) };
      results.mesh.push(row);
      print(row);
    }
  }
}

async function measureDetection() {
  const settings = { heartbeatIntervalMs: 1_000, heartbeatMissThreshold: 2 };
  for (const signal of ['SIGKILL', 'SIGSTOP']) {
    const times = [];
    for (let round = 0; round < rounds; round++) {
      const { nodes } = await startFleet(5, { clusterSecret: SECRET, ...settings });
      const victim = nodes.at(-1);
      const others = nodes.slice(0, -1);
      const at = now();
      victim.kill(signal);
      const downs = await Promise.all(
        others.map((node) => node.message(({ type }) => type === 'down')),
      );
      times.push(...downs.map((down) => down.at - at));
      await endFleet(nodes);
    }
    const expected = signal === 'SIGKILL' ? 'connection_closed' : 'heartbeat_timeout, T = 2000 ms';
    const row = { fault: signal, seenAs: expected, nodes: 5, ...spread(times) };
    results.detection.push(row);
    print(row);
  }
}

async function measureIdle() {
  const bare = await bareProcessBytes();
  for (const size of [2, 5, 10]) {
    // The clusters of both builds run at the same time, so a busy moment affects both.
    const builds = release ? [undefined, LAST_RELEASE] : [undefined];
    const rows = await Promise.all(builds.map((build) => idleRow(size, build, bare)));
    for (const row of rows) print(row);
    results.idle.push(...rows);
  }
}

async function idleRow(size, build, bare) {
  // With one heartbeat per second, a short window holds enough heartbeats.
  const beats = { heartbeatIntervalMs: 1_000, heartbeatMissThreshold: 5 };
  const { nodes } = await startFleet(
    size,
    { clusterSecret: SECRET, ...beats },
    build ? releaseDist() : TODAYS_DIST,
  );
  // Waits for the end of the joining and of the checks of advertised addresses.
  await wait(3_000);
  const before = await usageOf(nodes);
  await wait(idleMs);
  const after = await usageOf(nodes);
  const elapsedMs = after[0].at - before[0].at;
  const sum = (field) => after.reduce((total, use, i) => total + use[field] - before[i][field], 0);
  const row = {
    ...(release && { build: build ?? 'today' }),
    processes: size,
    heartbeatMs: 1_000,
    cpuPercentPerNode: Math.round((sum('cpuMs') / elapsedMs / size) * 10_000) / 100,
    rssMiBPerNode: Math.round(Math.max(...after.map(({ rssBytes }) => rssBytes)) / 2 ** 20),
    bareNodeMiB: Math.round(bare / 2 ** 20),
    bytesPerHeartbeat: Math.round(sum('bytesOut') / sum('recordsOut')),
  };
  await endFleet(nodes);
  return row;
}

/** Guests join one after the other. Each of them blocks for the slow hash of its secret. */
async function measureGuests() {
  const count = 200;
  const { nodes, id } = await startFleet(5, { clusterSecret: SECRET });
  await wait(3_000);
  const before = await usageOf(nodes);
  const cpuBefore = process.cpuUsage();
  const times = [];
  const guests = [];
  for (let n = 0; n < count; n++) {
    const at = now();
    guests.push(await createGuest({ seeds: id, clusterSecret: SECRET }));
    times.push(now() - at);
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  const after = await usageOf(nodes);
  const sum = (field) => after.reduce((total, use, i) => total + use[field] - before[i][field], 0);
  const each = (total) => Math.round((total / count / nodes.length) * 10) / 10;
  const row = {
    guests: count,
    nodes: nodes.length,
    ...spread(times),
    linksOfGuest: guests.reduce((sum, guest) => sum + guest.getConnectedNodeCount(), 0) / count,
    cpuMsOfGuest: Math.round((user + system) / 1_000 / count),
    cpuMsOfEachNode: each(sum('cpuMs')),
    kibOfEachNode: each(sum('rssBytes') / 1_024),
  };
  results.guests.push(row);
  print(row);
  await Promise.all(guests.map((guest) => guest.stop()));
  await endFleet(nodes);
}

const usageOf = (nodes) => Promise.all(nodes.map((node) => node.ask('usage', {}, 'usage')));

/** The memory of a Node.js process without chartmesh, for comparison. */
async function bareProcessBytes() {
  const { execFile } = await import('node:child_process');
  const child = execFile(process.execPath, ['-e', 'console.log(process.memoryUsage.rss())']);
  const [printed] = await once(child.stdout, 'data');
  return Number(printed);
}

function print(row) {
  console.log(
    Object.entries(row)
      .map(([name, value]) => `${name} ${value}`)
      .join('   '),
  );
}

// Fails early with a clear error when the build is missing.
await new BenchNode('check').end();

console.log(
  `chartmesh ${results.machine.chartmesh}, Node ${process.version}, ${results.machine.cpu}`,
);
for (const [name, [title, measure]] of Object.entries(PARTS)) {
  if (only !== undefined && only !== name) continue;
  console.log(`\n${title}`);
  await measure();
}
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(`\n${JSON.stringify(results)}`);
