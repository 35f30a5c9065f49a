// A baseline that uses `pg` directly. It makes the same conditional writes as the store, in the
// same batches, and does nothing else.
import pg from 'pg';
import { writeStatement } from '../../dist/parts.js';
import { runCommands } from './commands.mjs';
import { Load } from './load.mjs';

const KIND = 'orders';
const LIFE = 1;
const SHARDS = 256;
const DUE = Date.now() + 30 * 86_400_000;
/**
 * The same limits as in `PostgresSession`: concurrent statements, records in one statement, and the
 * number of records at which a batch is sent without waiting for the end of the tick.
 */
const WIDTH = 2;
const MAX_BATCH = 500;
const EARLY_BATCH = 50;
/** The planner settings that the store applies to each statement. */
const PLANNER =
  '-c enable_seqscan=off -c enable_bitmapscan=off -c enable_sort=off -c jit=off ' +
  '-c plan_cache_mode=force_generic_plan';

const STEP = Buffer.alloc(100);
const fieldOf = (sum) => [{ field: 'cents', value: `${sum}` }];
/** The extra rows of a write, by the name of the feature that needs them. */
const PARTS = {
  plain: () => ({}),
  history: ({ sum }, at) => ({ history: [{ seq: sum, at, body: STEP }] }),
  fields: ({ sum, before }) => ({ index: { removed: fieldOf(before), added: fieldOf(sum) } }),
  row: ({ key }) => ({ sent: [{ kind: 'sums', key, shard: 0, once: null, body: STEP }] }),
};

const waiting = [];
const tags = new Map();
const sums = new Map();
let pool;
let cluster;
let partsOf;
let running = 0;
let isPlanned = false;
let bodyBytes;

const load = new Load((key, cents) => {
  const before = sums.get(key) ?? 0;
  const sum = before + cents;
  const body = Buffer.allocUnsafe(bodyBytes);
  body.writeUInt32BE(sum);
  return new Promise((resolve, reject) => {
    waiting.push({ key, before, sum, body, resolve, reject });
    if (waiting.length === EARLY_BATCH) start();
    if (isPlanned) return;
    isPlanned = true;
    process.nextTick(() => {
      isPlanned = false;
      start();
    });
  });
});

function start() {
  while (waiting.length > 0 && running < WIDTH) {
    running += 1;
    void write(waiting.splice(0, MAX_BATCH)).then(() => {
      running -= 1;
      start();
    });
  }
}

async function write(batch) {
  const now = Date.now();
  const columns = { state: 'open', since: now, version: 1, halted: null, status: 'active' };
  const rows = batch.map(({ key, body, ...change }) => ({
    kind: KIND,
    key,
    shard: Number(key.slice(1)) % SHARDS,
    life: LIFE,
    was: tags.get(key) ?? null,
    tag: Math.floor(Math.random() * 2 ** 53),
    body,
    due: DUE,
    columns: { ...columns, born: 1, revision: 1, attempts: 0 },
    once: [],
    ...partsOf({ key, ...change }, now),
  }));
  // Prepared, as in the store. All writes of this process have the same parts.
  const { rowCount } = await pool.query({ ...writeStatement(cluster, rows), name: 'write' });
  if (rowCount !== batch.length) throw new Error(`${rowCount} of ${batch.length} are stored`);
  for (const { key, tag } of rows) tags.set(key, tag);
  for (const { key, sum, resolve } of batch) {
    sums.set(key, sum);
    resolve(sum);
  }
}

runCommands({
  async start(_, { postgres, part = 'plain' }) {
    cluster = `bare ${part}`;
    partsOf = PARTS[part];
    pool = new pg.Pool({ ...postgres, options: PLANNER });
    await pool.query(
      `insert into chartmesh_shard (cluster, kind, shard, life)
       select $1, $2, shard, $3 from generate_series(0, $4::integer - 1) shard`,
      [cluster, KIND, LIFE, SHARDS],
    );
    return '';
  },
  run(callers, ms, bytes) {
    bodyBytes = bytes;
    return load.run(callers, ms);
  },
});
