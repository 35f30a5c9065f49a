// Five nodes of a service are replaced one after the other under a steady load:
//   node campaigns/entities/rolling.mjs [--rounds 2] [--rate 100] [--links auto] [--record]
// Latencies have no goal here, because starting processes compete for the cores.
// test/durable/entities/many-kinds.integration.test.ts judges them in virtual time.
import { once } from 'node:events';
import { cpus } from 'node:os';
import pg from 'pg';
import { timeNow } from '../../harness/fleet.mjs';
import { atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { Load } from './load.mjs';
import { LINKS, pause, recordName, FIVE_NODES as SERVING, withService } from './service.mjs';
import { untilEven } from './shares.mjs';

const ORDERS = 250;
/**
 * The pause between the start of one process and the stop of the next, as a deploy waits for
 * readiness.
 */
const READY_MS = 1_000;
const KINDS = 2;
const SHARDS = 256;
/**
 * The most shard moves in one restart: a node gives away its share, and its next process gets as
 * many shards back.
 */
const MOVES = KINDS * 2 * Math.ceil(SHARDS / SERVING.length);

const { rounds, links, rate } = readOptions({
  rounds: whole(2, { max: 1_000 }),
  links: LINKS,
  // Asks per second. They are sent without waiting for answers, so a slow machine needs a lower
  // rate.
  rate: whole(100),
  record: flag,
});

await withService({ serving: SERVING, links }, async ({ nodes, start, server, ...service }) => {
  const client = new pg.Client(server.options);
  await client.connect();
  const moves = async () => {
    const { rows } = await client.query('select sum(epoch)::int as moves from chartmesh_shard');
    return rows[0].moves;
  };

  const unevenBefore = await untilEven(client, SERVING);
  await pause(READY_MS);
  const movesBefore = await moves();
  const load = await Load.start(service.orders, service.customers, {
    count: ORDERS,
    perSecond: rate,
  });
  const cpuBefore = cpuTimes();
  let slowestStopMs = 0;
  const hung = [];
  /** When each new process began, and when it knew all owners. */
  const starts = [];
  /** The moves so far at each SIGTERM and at each end of a process. */
  const counts = [];
  await pause(READY_MS);
  for (let step = 0; step < rounds * SERVING.length; step += 1) {
    const name = SERVING[step % SERVING.length];
    counts.push((await moves()) - movesBefore);
    const exited = once(nodes[name].process, 'exit');
    const toldAt = nodes[name].kill('SIGTERM');
    const [code] = await exited;
    if (code !== 0) hung.push(`${name} ended with ${code}`);
    slowestStopMs = Math.max(slowestStopMs, timeNow() - toldAt);
    counts.push((await moves()) - movesBefore);
    const startedAt = timeNow();
    await start(name);
    starts.push([startedAt, timeNow()]);
    await pause(READY_MS);
  }
  const { idle, all } = cpuTimes();
  const idlePercent = (100 * (idle - cpuBefore.idle)) / (all - cpuBefore.all);
  const uneven = Math.max(unevenBefore, await untilEven(client, SERVING));
  const moved = (await moves()) - movesBefore;
  const { acknowledged, notes, rows } = await load.finish();
  await client.end();
  const keys = service.effects().map(({ key }) => key);
  const restarts = rounds * SERVING.length;
  const isApart = (askedAt, answeredAt) =>
    starts.every(([from, to]) => answeredAt < from || askedAt > to);

  report({
    name: recordName('entities-rolling', links),
    title: `Five nodes with entities restart one after the other, with ${rate} asks a second`,
    seeds: null,
    rows: [
      ...rows,
      exactly('effects that ran twice', 0, keys.length - new Set(keys).size),
      exactly('processes that did not end by themselves', 0, hung.length),
      unjudged('answers: 99 % within', load.waitOf(0.99), 'ms'),
      unjudged('idle time of all cores', idlePercent, '%'),
      // The start of a process takes one of two cores.
      unjudged('99 % within, while no process starts', load.waitOf(0.99, isApart), 'ms'),
      unjudged('answers: half within', load.waitOf(0.5), 'ms'),
      unjudged('the slowest answer', load.waitOf(1), 'ms'),
      atMost('moves of shards for a restart', MOVES, moved / restarts),
      atMost('shards that a node has more than another', 1, uneven),
      unjudged('from SIGTERM to the end of a process, at most', slowestStopMs, 'ms'),
    ],
    notes: [
      `${restarts} restarts, ${acknowledged.toLocaleString('en')} asks, ${keys.length} effects.`,
      `Moves so far, before and after each stop: ${counts.join(', ')}.`,
      ...hung,
      ...notes,
    ],
  });
});

function cpuTimes() {
  const cores = cpus().map(({ times }) => times);
  const sum = (values) => values.reduce((total, each) => total + each, 0);
  return { idle: sum(cores.map(({ idle }) => idle)), all: sum(cores.flatMap(Object.values)) };
}
