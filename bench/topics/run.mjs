// Topics beside Redis pub/sub and NATS: one process publishes, and the others subscribe. Needs the
// programs redis-server and nats-server, which it starts on loopback. With `--release`, it
// measures the last release in their place.
//
//   npm run bench -- topics [--rounds 5] [--ms 1000] [--release]
import { spawnSync } from 'node:child_process';
import { on, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { fork, spawn } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { Packages } from '../../harness/packages.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { natsServerVersion, startNatsServer } from '../support/nats-server.mjs';
import { releaseDist, TODAYS_DIST } from '../support/release.mjs';
import { median, short } from '../support/rounds.mjs';
import { SYSTEMS } from './systems.mjs';

const IOREDIS = 'ioredis@6.2.0';
const LOADS = [
  { name: '3 processes, small', processes: 3, textBytes: 16, batch: 1_000 },
  { name: '10 processes, small', processes: 10, textBytes: 16, batch: 1_000 },
  { name: '3 processes, 10 kB', processes: 3, textBytes: 10_000, batch: 50 },
];
const TIMED_MESSAGES = 300;
const { rounds, ms, release } = readOptions({
  rounds: whole(5),
  ms: whole(1_000),
  release: flag,
});

const variantOf = (system) => ({ name: system, system, dist: TODAYS_DIST });
const variants = release
  ? [variantOf('chartmesh'), { name: LAST_RELEASE, system: 'chartmesh', dist: releaseDist() }]
  : Object.keys(SYSTEMS).map(variantOf);
console.log(machine());
const servers = release ? {} : await startServers();
const results = [];
for (const load of LOADS) results.push(await measure(load));
console.table(
  results.flat().map(({ load, system, rate, latencyUs }) => ({
    load,
    system,
    'deliveries/s': short(rate),
    'median latency, us': short(latencyUs),
  })),
);
const [[own, ...rivals]] = results;
const bestRate = Math.max(...rivals.map(({ rate }) => rate));
const bestLatency = Math.min(...rivals.map(({ latencyUs }) => latencyUs));
const [other, ofRelease] = release ? [`release ${LAST_RELEASE}`, true] : ['the best rival', false];
showGoals([
  judged(
    `rate beside ${other}`,
    { measured: own.rate / bestRate },
    { atLeast: release ? 1 : 1.5, ofRelease },
  ),
  judged(
    `latency beside ${other}`,
    { measured: own.latencyUs / bestLatency },
    { atMost: 1, ofRelease },
  ),
]);
// The servers end with this process.
process.exit();

/** The systems take turns in each round. The first round only warms them up. */
async function measure(load) {
  const groups = [];
  for (const { name, ...variant } of variants) {
    const members = await startGroup(variant, load);
    groups.push({ system: name, members, rates: [], latencies: [] });
  }
  for (let round = 0; round <= rounds; round += 1) {
    for (const { system, members, rates, latencies } of groups) {
      const [publisher, ...subscribers] = members;
      const rate = await publisher.call('flood', ms);
      await publisher.call('trickle', TIMED_MESSAGES);
      const figures = await Promise.all(subscribers.map(({ call }) => call('figures')));
      if (figures.some(({ gaps }) => gaps > 0)) throw new Error(`${system} has had a gap`);
      if (round === 0) continue;
      rates.push(rate);
      latencies.push(...figures.map(({ latencyUs }) => latencyUs));
    }
  }
  await Promise.all(groups.flatMap(({ members }) => members.map(({ end }) => end())));
  return groups.map(({ system, rates, latencies }) => ({
    load: load.name,
    system,
    rate: median(rates),
    latencyUs: median(latencies),
  }));
}

async function startGroup(variant, load) {
  const ports = await Promise.all(Array.from({ length: load.processes }, () => freePort()));
  const members = [];
  for (const index of ports.keys())
    members.push(await startMember({ ...servers, ...load, ...variant, ports, index }));
  await Promise.all(members.map(({ call }) => call('ready')));
  return members;
}

async function startMember(options) {
  const child = fork(fileURLToPath(new URL('process.mjs', import.meta.url)), [
    JSON.stringify(options),
  ]);
  const answer = async () => {
    const [[value]] = await once(child, 'message', { signal: AbortSignal.timeout(ms + 60_000) });
    return value;
  };
  await answer();
  return {
    call: (...command) => {
      child.send(command);
      return answer();
    },
    end: () => child.kill('SIGKILL') && once(child, 'exit'),
  };
}

async function startServers() {
  const redisVersion = spawnSync('redis-server', ['--version'], { encoding: 'utf8' }).stdout;
  if (!redisVersion || !natsServerVersion())
    throw new Error('install redis-server and nats-server');
  const packages = new Packages(fileURLToPath(new URL('../../.tmp/topic-rivals', import.meta.url)));
  const problem = packages.has(IOREDIS) ? null : packages.install(IOREDIS);
  if (problem) throw new Error(`${IOREDIS} cannot be installed: ${problem}`);
  console.log(redisVersion.trim(), natsServerVersion());
  return {
    importer: packages.importer(),
    redisPort: await startRedis(),
    natsAddress: await startNatsServer(),
  };
}

async function startRedis() {
  const port = await freePort();
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', `${port}`, '--save', '']);
  let log = '';
  for await (const [text] of on(server.stdout, 'data', { signal: AbortSignal.timeout(30_000) })) {
    log += text;
    if (log.includes('Ready to accept connections')) break;
  }
  return port;
}
