// Runs many processes on one machine as a full mesh:
//   node campaigns/scale/run.mjs [--nodes 50] [--idle-seconds 30] [--freeze] [--record]
import { availableParallelism } from 'node:os';
import { setTimeout as wait } from 'node:timers/promises';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, number, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { bareLoad } from './bare-load.mjs';
import { coldStart } from './cold-start.mjs';

const values = readOptions({
  nodes: whole(50, { min: 2, max: 1_000 }),
  'mesh-seconds': number(10, { max: 3_600 }),
  'idle-seconds': number(30, { max: 3_600 }),
  /** Waits for the silence limit of a frozen node, instead of killing the node. */
  freeze: flag,
  interval: whole(5_000, { min: 10, max: 600_000 }),
  record: flag,
});
const size = values.nodes;
const idleMs = values['idle-seconds'] * 1_000;
const meshLimitMs = values['mesh-seconds'] * 1_000;
const heartbeatIntervalMs = values.interval;
const silenceLimitMs = 3 * heartbeatIntervalMs;
const SECRET = 'a secret for as many as there are';
const MAX_PENDING = 64;
/** Goals for load and crash reports apply up to this number of nodes, which suits two cores. */
const MAX_JUDGED = 50;
const isJudged = size <= MAX_JUDGED;
const KILL_LIMIT_MS = isJudged ? 1_000 : 1.1 * silenceLimitMs;
const SETTLE_MS = 3_000;
const COLD_LIMIT_MS = 15_000;
/** Most of a cold start is that of Node.js itself, which bare sockets need too. */
const MAX_COLD_RATIO = 1.5;
const SINCE_SPAWN = 'meshed after the first process was spawned';
const BARE = 'the same of bare sockets that agree on keys';
const IDLE_LOAD = `load of all cores over ${idleMs / 1_000} idle seconds`;

const started = await coldStart('service.mjs', size, SECRET);
const bare = await coldStart('bare-service.mjs', size, SECRET);
const rows = await withProcesses(async (boot) => {
  const nodes = Array.from({ length: size }, (_, index) => boot(`n${index}`));
  const watchedMs = (await mesh(nodes)) - nodes[0].spawnedAt;
  const counts = (await Promise.all(nodes.map((node) => node.ask('connectedIds')))).map(lengthOf);
  const links = counts.reduce((sum, count) => sum + count, 0) / 2;
  const early = await usageOf(nodes);
  const measured = [
    exactly('links of the full mesh', (size * (size - 1)) / 2, links),
    atMost('meshed after the last start()', meshLimitMs, started.sinceStartMs, 'ms'),
    unjudged(SINCE_SPAWN, started.sinceSpawnMs, 'ms'),
    unjudged('the same of processes that count what they do', watchedMs, 'ms'),
    unjudged(BARE, bare.sinceSpawnMs, 'ms'),
    judged(
      'time until meshed, to that of bare sockets',
      MAX_COLD_RATIO,
      started.sinceSpawnMs / bare.sinceSpawnMs,
      'times as long',
    ),
    atMost('handshakes under way at the one seed', MAX_PENDING, early[0].maxPending),
    exactly('links that a node refused', 0, Math.max(...early.map(({ refused }) => refused))),
    ...(await idle(nodes)),
    exactly('nodeDown while nobody was gone', 0, nodes.flatMap((node) => node.downs()).length),
    ...(await lost(nodes, 'SIGKILL', KILL_LIMIT_MS)),
  ];
  if (values.freeze) {
    const T = silenceLimitMs;
    measured.push(
      ...(await lost(nodes.slice(0, -1), 'SIGSTOP', 1.1 * T, T - 1.1 * heartbeatIntervalMs)),
    );
  }
  return measured;
});
if (isJudged) {
  const what = 'meshed after all processes, loaded, were started at once';
  addAfter(BARE, atMost(what, COLD_LIMIT_MS, await withProcesses(startOfLoaded), 'ms'));
}
const percent = await bareLoad(size, heartbeatIntervalMs, idleMs);
addAfter(IDLE_LOAD, unjudged('the same of bare sockets that say as much', percent, '%'));

report({
  name: `scale-${size}`,
  title: `${size} processes in a full mesh on one machine`,
  seeds: null,
  rows,
  notes: [
    `The mesh was complete ${(started.sinceSpawnMs / 1_000).toFixed(1)} s after the first process was spawned; that holds the
    start of ${size} times Node.js, a secret stretched ${size} times, and each module read ${size} times.`.replace(
      /\s+/g,
      ' ',
    ),
    'Bare Node.js takes 44 MB. The largest processes are those in which V8 has not collected since the mesh was made.',
    `All processes start at the same moment and know one seed, which starts with them; a secret is
    set, and heartbeats are sent every ${heartbeatIntervalMs} ms.`.replace(/\s+/g, ' '),
  ],
});

/**
 * Starts all nodes with one seed among them. Returns the time of the last connection in the
 * complete mesh.
 */
async function mesh(nodes) {
  const port = await freePort();
  const config = { clusterSecret: SECRET, heartbeatIntervalMs, seeds: [`127.0.0.1:${port}`] };
  const [meshed] = await Promise.all([
    Promise.all(nodes.map((node) => node.meshed())),
    ...nodes.map((node, index) => node.start(index === 0 ? { ...config, port } : config, size)),
  ]);
  return latest(meshed);
}

/**
 * Measures the cluster alone: all processes have loaded their code before the first node starts.
 */
async function startOfLoaded(boot) {
  const nodes = Array.from({ length: size }, (_, index) => boot(`n${index}`));
  await usageOf(nodes);
  const since = timeNow();
  return (await mesh(nodes)) - since;
}

function addAfter(what, ...others) {
  rows.splice(rows.findIndex((row) => row.what === what) + 1, 0, ...others);
}

async function idle(nodes) {
  // Waits for the end of the joining and of the checks of advertised addresses.
  await wait(Math.min(SETTLE_MS, idleMs));
  const before = await usageOf(nodes);
  await wait(idleMs);
  const after = await usageOf(nodes);
  const cpuMs = after.reduce((sum, use, index) => sum + use.cpuMs - before[index].cpuMs, 0);
  const percent = (cpuMs / (after[0].at - before[0].at) / availableParallelism()) * 100;
  const rssMb = after.map(({ rssBytes }) => rssBytes / 1e6).sort((a, b) => a - b);
  return [
    judged(IDLE_LOAD, 20, percent, '%'),
    unjudged('memory of the median process (RSS)', rssMb[rssMb.length >> 1], 'MB'),
    unjudged('memory of the largest process (RSS)', rssMb.at(-1), 'MB'),
  ];
}

function judged(what, limit, value, unit) {
  return isJudged ? atMost(what, limit, value, unit) : unjudged(what, value, unit);
}

/** Ends or freezes the last node. All remaining nodes must report only this node. */
async function lost(nodes, signal, latestMs, earliestMs = 0) {
  const others = nodes.slice(0, -1);
  const victim = nodes.at(-1);
  const marks = others.map(({ mark }) => mark);
  const at = victim.kill(signal);
  const downs = await Promise.all(others.map((node, i) => node.down(victim.id, marks[i])));
  const wrong = others.flatMap((node, i) => node.downs(marks[i])).length - others.length;
  const times = downs.map((down) => down.at - at);
  const what = `nodeDown at all ${others.length} others after ${signal}`;
  return [
    atMost(what, latestMs, Math.max(...times), 'ms'),
    atLeast('the first of them', earliestMs, Math.min(...times), 'ms'),
    exactly('nodeDown of anybody else by then', 0, wrong),
  ];
}

function usageOf(nodes) {
  return Promise.all(nodes.map((node) => node.ask('usage')));
}

function latest(messages) {
  return Math.max(...messages.map(({ at }) => at));
}

function lengthOf(list) {
  return list.length;
}
