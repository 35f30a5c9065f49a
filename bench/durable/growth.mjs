// Measures whether a kind gets slower as it grows. One database has ten times as many entities as
// the other, and the two are measured alternately. Each entity has ten history entries. A node
// stores one order, and SQL copies it.
import pg from 'pg';
import { shardOf } from '../../dist/parts.js';
import { withProcesses } from '../../harness/fleet.mjs';
import { judged } from '../support/goals.mjs';
import { median } from '../support/rounds.mjs';

const PROGRAM = new URL('growth-node.mjs', import.meta.url);
const PORTION = 20_000;
const STEPS = 10;
const MEASURES = ['askMs', 'listMs', 'startMs', 'takeOverMs'];

const COPIES = `
with keys as (select * from unnest($1::text[], $2::integer[], $3::text[]) k (key, shard, customer)),
entities as (
  insert into chartmesh_entity
    (cluster, kind, key, shard, state, since, due, version, tag, body, born, revision, status, fields)
  select cluster, kind, k.key, k.shard, state, since, due, version, tag, body, born, revision, status,
    jsonb_set(fields, '{customer}', to_jsonb(customer))
  from keys k, chartmesh_entity e where e.key = 'first' and kind = 'orders' and cluster = 'default'
), fields as (
  insert into chartmesh_field select 'default', 'orders', 'customer', customer, key from keys
)
insert into chartmesh_history
select cluster, kind, k.key, born, revision, at, body
from keys k, (
  select * from chartmesh_history where key = 'first' and kind = 'orders' and cluster = 'default'
) h order by k.key, revision`;

export async function measureGrowth({ server, count, rounds }) {
  return withProcesses(async (boot) => {
    const start = async (postgres) => {
      const node = boot('node', PROGRAM);
      await node.start({}, { postgres });
      return node;
    };
    const sizes = [];
    for (const entities of [count / 10, count]) {
      const postgres = { ...server.options, database: `with${entities}` };
      await server.tool('createdb', [postgres.database]);
      const node = await start(postgres);
      await node.ask('first', STEPS);
      await node.leave();
      sizes.push({ entities, postgres, bytes: await fill(postgres, entities), rounds: [] });
    }
    // Round -1 is not counted, because the first `list` of a kind reads all its records.
    for (let round = -1; round < rounds; round += 1) {
      for (const size of sizes) {
        const found = await measure(() => start(size.postgres), size.entities);
        if (round >= 0) size.rounds.push(found);
      }
    }
    const figuresOf = ({ rounds: all, bytes }) => ({
      ...Object.fromEntries(
        MEASURES.map((name) => [
          name,
          Number(median(all.map((each) => each[name])).toPrecision(3)),
        ]),
      ),
      ...bytes,
    });
    return Object.fromEntries(sizes.map((size) => [size.entities, figuresOf(size)]));
  });
}

export function goalsOfGrowth(growth) {
  const [small, large] = Object.values(growth);
  return MEASURES.map((name) =>
    judged(
      `${name} with ten times the entities`,
      { measured: large[name] / small[name] },
      { atMost: 1.5 },
    ),
  );
}

/**
 * Times the start of a node and some calls. Then kills that node, and times the takeover by a
 * second one.
 */
async function measure(start, entities) {
  const first = await start();
  const startMs = await first.ask('startMs');
  const { askMs, listMs } = await first.ask('sample', entities);
  const second = await start();
  first.kill();
  const takeOverMs = await second.ask('reachAll', entities);
  await second.leave();
  return { askMs, listMs, startMs, takeOverMs };
}

/**
 * Copies the first order until there are `entities`. Returns the bytes on disk for each row,
 * including the indexes.
 */
async function fill(postgres, entities) {
  const client = new pg.Client(postgres);
  await client.connect();
  for (let from = 0; from < entities; from += PORTION) {
    const numbers = Array.from({ length: Math.min(PORTION, entities - from) }, (_, n) => from + n);
    const keys = numbers.map((number) => `o${number}`);
    const customers = numbers.map((number) => `"c${number % (entities / 10)}"`);
    await client.query(COPIES, [keys, keys.map(shardOf), customers]);
  }
  await client.query('vacuum analyze');
  await client.query('checkpoint');
  const bytesOf = async (table, rows) => {
    const found = await client.query(`select pg_total_relation_size('chartmesh_${table}') bytes`);
    return Math.round(found.rows[0].bytes / rows);
  };
  const bytes = {
    entityBytes: await bytesOf('entity', entities),
    valueBytes: await bytesOf('field', entities),
    stepBytes: await bytesOf('history', entities * STEPS),
  };
  await client.end();
  return bytes;
}
