// Two backlogs on one node with PostgreSQL: what due entities cost a caller of another kind, and how
// soon queued steps start after a restart.
//   node bench/backlogs/run.mjs [--entities 100000]
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { assign, setup } from 'xstate';
import { defineKind, entities, limits, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { limit, step } from '../../dist/machine.js';
import { shardFromString } from '../../dist/sharding/index.js';
import { freePort } from '../../harness/free-port.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { median } from '../support/rounds.mjs';

const DUE_MS = 2_000;
const ASK_EVERY_MS = 20;
const ASKS_AT_REST = 200;
const LIMIT_MS = 1_800_000;

const { entities: count } = readOptions({ entities: whole(100_000, { min: 1_000 }) });

await onServer(async (server) => {
  const pool = new pg.Pool(server.options);
  const goals = [await besideDueEntities(pool), await afterRestart(pool)];
  await pool.end();
  showGoals(goals);
});

async function besideDueEntities(pool) {
  let renewed = 0;
  const plan = setup({ actions: { count: () => renewed++ } }).createMachine({
    initial: 'paid',
    states: { paid: { after: { [DUE_MS]: 'renewed' } }, renewed: { entry: 'count' } },
  });
  const plans = defineKind({ name: 'plans', machine: plan });
  await store(pool, plans, async () => {});
  await sleep(DUE_MS);

  const cluster = await start(pool);
  const add = assign({ items: ({ context }) => context.items + 1 });
  const machine = setup({}).createMachine({ context: { items: 0 }, on: { add: { actions: add } } });
  const cart = await entities(cluster, defineKind({ name: 'carts', machine })).create('c');
  const medianAskMs = async (goesOn) => {
    const times = [];
    for (const end = performance.now() + LIMIT_MS; goesOn(times) && performance.now() < end;) {
      // Count from the planned moment, since a blocked event loop also delays the start of an ask.
      const plannedAt = performance.now() + ASK_EVERY_MS;
      await sleep(ASK_EVERY_MS);
      await cart.ask({ type: 'add' });
      times.push(performance.now() - plannedAt);
    }
    return median(times);
  };
  const atRest = await medianAskMs(({ length }) => length < ASKS_AT_REST);
  const startedAt = performance.now();
  entities(cluster, plans);
  const beside = await medianAskMs(() => renewed < count);
  const seconds = (performance.now() - startedAt) / 1_000;
  await cluster.stop();
  if (renewed < count) throw new Error(`only ${renewed} of ${count} due entities have run`);
  console.table([{ renewed, seconds, 'ask at rest, ms': atRest, 'ask beside them, ms': beside }]);
  return judged(
    'the median ask beside due entities, to that at rest',
    { measured: beside / atRest },
    { atMost: 10 },
  );
}

async function afterRestart(pool) {
  const marks = [];
  let sent = 0;
  let firstAt;
  const send = step(
    async () => {
      firstAt ??= performance.now();
      sent += 1;
      if (sent % Math.floor(count / 10) === 0) marks.push(performance.now());
    },
    { limit: limit('mail', { concurrency: 100 }) },
  );
  const machine = setup({ actors: { send } }).createMachine({
    initial: 'sending',
    states: { sending: { invoke: { src: 'send', onDone: 'sent' } }, sent: { type: 'final' } },
  });
  const mails = defineKind({ name: 'mails', machine });
  await store(pool, mails, (first) => limits(first).pause('mail', { ms: DUE_MS }));
  await sleep(DUE_MS);

  const cluster = await start(pool);
  marks.push(performance.now());
  entities(cluster, mails);
  while (marks.length <= 10 && performance.now() - marks[0] < LIMIT_MS) await sleep(100);
  await cluster.stop();
  const [first, ...later] = marks.slice(1).map((at, n) => (at - marks[n]) / 1_000);
  if (sent < 10 * Math.floor(count / 10))
    throw new Error(`only ${sent} of ${count} steps have run`);
  const firstStep = (firstAt - marks[0]) / 1_000;
  console.table([
    {
      sent,
      'first step, s': firstStep,
      'first tenth, s': first,
      'a later tenth, s': median(later),
    },
  ]);
  // The rate of the first tenth of the steps has no goal, because the node is still reading all
  // queued records then.
  return judged(
    'seconds until the first step of a backlog after a restart',
    { measured: firstStep },
    { atMost: 2 },
  );
}

async function start(pool) {
  const cluster = createCluster();
  await cluster.start({ host: '127.0.0.1', port: await freePort(), store: postgresStore(pool) });
  return cluster;
}

/** Creates one entity, stops its node, and copies its row until there are `count`. */
async function store(pool, kind, prepare) {
  const cluster = await start(pool);
  const handle = entities(cluster, kind);
  await handle.started;
  await prepare(cluster);
  await handle.create('first');
  await cluster.stop();
  const { rows } = await pool.query(`
    select string_agg(column_name, ', ') others from information_schema.columns
    where table_name = 'chartmesh_entity' and column_name not in ('key', 'shard')`);
  const keys = Array.from({ length: count - 1 }, (_, n) => `e${n}`);
  await pool.query(
    `insert into chartmesh_entity (key, shard, ${rows[0].others})
     select k, s, ${rows[0].others} from chartmesh_entity, unnest($1::text[], $2::int[]) u (k, s)
     where kind = $3 and key = 'first'`,
    [keys, keys.map((key) => shardFromString(key, 256)), kind.name],
  );
  await pool.query('analyze chartmesh_entity');
}
