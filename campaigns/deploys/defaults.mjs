// An application with default options goes through rolling deploys by SIGTERM, under load:
//   node campaigns/deploys/defaults.mjs [--count 20] [--rate 20] [--record]
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';
import { exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';

const PROCESSES = 3;
const ROOMS = Array.from({ length: 20 }, (_, index) => `table-${index}`);
/** Docker and Cloud Run kill a process this long after the signal. */
const GRACE_MS = 10_000;
/** How long the load balancer keeps sending requests to a process after its signal. */
const ROUTING_MS = 50;
const DEADLINE_MS = 60_000;
/** How many messages a peer sends to an actor of each process just before its signal. */
const BURST = 500;

const { count, rate } = readOptions({ count: whole(20), rate: whole(20), record: flag });
const database = await PostgresServer.start();
const folder = mkdtempSync(join(tmpdir(), 'chartmesh-deploys-'));
const env = {
  ...process.env,
  DATABASE_URL: `postgres://${database.options.user}@/postgres?host=${database.options.host}`,
  CHARTMESH_SECRET: 'a secret that outlives each of these processes',
  EFFECTS: join(folder, 'effects'),
};
const children = [];
/** The processes to which the load balancer sends requests, oldest first. */
const serving = [];
const failures = [];
const stops = [];
const orders = [];
let load;

try {
  for (let index = 0; index < PROCESSES; index += 1) await start();
  for (const room of ROOMS) await get(`open/${room}`);
  load = setInterval(order, 1_000 / rate);
  for (let step = 0; step < count * PROCESSES; step += 1) {
    await start();
    await stop(serving[0], step % PROCESSES === 0);
  }
  clearInterval(load);
  await Promise.all(orders);
  await judge();
} finally {
  clearInterval(load);
  for (const child of children) child.kill('SIGKILL');
  await database.stop();
  rmSync(folder, { recursive: true });
}

async function start() {
  const child = fork(fileURLToPath(new URL('app.mjs', import.meta.url)), [], { env });
  children.push(child);
  const [ready] = await once(child, 'message', { signal: AbortSignal.timeout(DEADLINE_MS) });
  serving.push({ child, ...ready });
}

async function stop({ child, id }, hangs) {
  if (hangs) await get(`hang/${encodeURIComponent(id)}`, 1).then(() => sleep(200));
  await get(`burst/${encodeURIComponent(id)}/${stops.length * BURST}/${BURST}`, 1);
  const ended = once(child, 'exit', { signal: AbortSignal.timeout(DEADLINE_MS) });
  const since = performance.now();
  child.kill('SIGTERM');
  await sleep(ROUTING_MS);
  serving.shift();
  const [, signal] = await ended;
  stops.push({ tookMs: Math.round(performance.now() - since), signal });
}

/** Makes one attempt, without a retry. */
async function get(path, turn = 0) {
  const { port } = serving[turn % serving.length];
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const response = await fetch(`http://127.0.0.1:${port}/${path}`, { signal });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

function order() {
  const id = orders.length;
  const failed = (error) => failures.push(`order ${id}: ${error.cause ?? error}`);
  orders.push(get(`order/${ROOMS[id % ROOMS.length]}/${id}`, id).catch(failed));
}

async function judge() {
  const until = performance.now() + DEADLINE_MS;
  const expected = orders.length - failures.length;
  while ((await get('finished')) < expected && performance.now() < until) await sleep(200);
  const lines = readFileSync(env.EFFECTS, 'utf8').trim().split('\n');
  const recorded = (effect) =>
    lines.flatMap((line) => (line.startsWith(effect) ? Number(line.split(' ')[1]) : []));
  const effects = {
    calls: recorded('call'),
    streams: recorded('stream'),
    'events of rooms': (await Promise.all(ROOMS.map((room) => get(`room/${room}`)))).flat(),
    'events of the singleton': await get('singleton'),
    'messages to actors': recorded('message'),
    jobs: recorded('job'),
    'second steps': recorded('archive'),
  };
  const wrong = (ids, count = orders.length) => {
    const { size } = new Set(ids);
    return count - size + (ids.length - size);
  };
  const stopsWith = (isWrong) => stops.filter(isWrong).length;
  report({
    name: 'deploys-defaults',
    title: 'An application with default options goes through rolling deploys',
    seeds: null,
    rows: [
      exactly('failed requests', 0, failures.length),
      ...Object.entries(effects).map(([name, ids]) =>
        exactly(`lost or repeated ${name}`, 0, wrong(ids)),
      ),
      exactly(
        'lost or repeated messages of bursts',
        0,
        wrong(recorded('burst'), stops.length * BURST),
      ),
      exactly('unfinished jobs', 0, orders.length - (await get('finished'))),
      exactly(
        'stops that took over 10 s',
        0,
        stopsWith(({ tookMs }) => tookMs > GRACE_MS),
      ),
      exactly(
        'processes that did not end by the signal',
        0,
        stopsWith(({ signal }) => signal !== 'SIGTERM'),
      ),
      unjudged('the longest stop', Math.max(...stops.map(({ tookMs }) => tookMs)), 'ms'),
    ],
    notes: [
      `${count} deploys of ${PROCESSES} processes, with ${orders.length} requests at ${rate} a second. In each deploy, one process has a call that hangs. Each process is sent ${BURST} messages just before its signal.`,
      ...failures.slice(0, 10),
    ],
  });
}
