/** How many rows PostgreSQL has to read to answer the commands of `chartmesh`. */
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { callProgram } from '../../support/call-program.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { ShopProcesses } from './shop-processes.ts';

const DAY_MS = 86_400_000;
const ENTITIES = 100_000;
/** The number of old orders, which is enough for more than one page of a list in each state. */
const OLD = 500;

/**
 * Copies the row of the order `sample` under other keys. That works because the encoded record does
 * not contain its key.
 */
const FILL = `
insert into chartmesh_entity (cluster, kind, key, shard, state, since, version, tag, body)
select cluster, kind, k.key, k.shard, k.state, k.since, version, n, body
from unnest($1::text[], $2::integer[], $3::text[], $4::bigint[]) with ordinality
  k (key, shard, state, since, n)
cross join chartmesh_entity s where s.key = 'sample'`;

/**
 * Orders that alternate between two states. The first ones are three days old, the others recent.
 */
async function fill(client: pg.Client): Promise<void> {
  const now = Date.now();
  const orders = Array.from({ length: ENTITIES }, (_, at) => {
    const since = now - (at < OLD ? 3 * DAY_MS : 0) - (ENTITIES - at);
    return { key: `o-${at}`, state: at % 2 === 0 ? 'open' : 'sent', since };
  });
  await client.query(FILL, [
    orders.map(({ key }) => key),
    orders.map(({ key }) => shardOf(key)),
    orders.map(({ state }) => state),
    orders.map(({ since }) => since),
  ]);
  // Autovacuum would do this within a minute.
  await client.query('vacuum analyze chartmesh_entity');
}

/** All rows and index entries of entities that the server has read so far. */
async function readSoFar(client: pg.Client): Promise<number> {
  // A connection reports its statistics when it ends. The nodes then open another one.
  await client.query(
    `select pg_terminate_backend(pid, 10000) from pg_stat_activity
     where application_name = 'chartmesh'`,
  );
  const { rows } = await client.query(
    `select (
       (select sum(idx_tup_read) from pg_stat_user_indexes where relname = 'chartmesh_entity') +
       (select seq_tup_read from pg_stat_user_tables where relname = 'chartmesh_entity')
     )::integer as read`,
  );
  return rows[0].read;
}

describePostgres('with 100,000 entities in PostgreSQL', () => {
  test('`ls` reads each entity about once, a filtered list reads little more than its matches, and `show` reads fewer than ten rows', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const shop = await ShopProcesses.start(server.options);
    onTestFinished(() => shop.stop());
    const client = new pg.Client(server.options);
    await client.connect();
    onTestFinished(() => client.end());
    /** The output of a command, and how much the server has read for it. */
    const call = async (...args: readonly string[]) => {
      const before = await readSoFar(client);
      const { code, stdout, stderr } = await callProgram([...args, '--json'], shop.env);
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      const lines = stdout.trimEnd().split('\n');
      const read = (await readSoFar(client)) - before;
      return { read, facts: lines.map((line) => JSON.parse(line)) };
    };
    await call('ask', 'orders/sample', '{"type":"pay","cents":5}');
    await fill(client);

    const all = await call('ls');
    const orders = all.facts.filter(({ machine }) => machine === 'entity:orders');
    expect(orders.map(({ state, count }) => [state, count])).toEqual([
      ['(machine).open', ENTITIES / 2 + 1],
      ['(machine).sent', ENTITIES / 2],
    ]);
    // The count reads one index, and only once.
    expect(all.read).toBeLessThan(1.1 * ENTITIES);

    const old = await call('ls', 'entities', '--state', 'open', '--older', '2d');
    expect([old.facts.length, old.facts[0].id]).toEqual([OLD / 2, 'orders/o-0']);
    expect(old.read).toBeLessThan(2 * OLD);

    const one = await call('show', 'orders/o-7');
    expect(one.facts).toMatchObject([{ context: { cents: 5 } }]);
    expect(one.read).toBeLessThan(10);
  });
});
