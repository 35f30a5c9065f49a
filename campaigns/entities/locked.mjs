// Something holds a lock on the table of all records, and later lets go:
//   node campaigns/entities/locked.mjs
import pg from 'pg';
import { atMost, exactly } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { createOrder, NODES, pause, withService } from './service.mjs';

const PATIENCE = { timeoutMs: 40_000 };
const LOCKED_MS = 6_000;
const KEYS = Array.from({ length: 60 }, (_, index) => `o${index}`);
/**
 * The most connections of a node, as in docs/production/databases.md: one each for the lease, the
 * polls and the list of nodes, and three for entities.
 */
const PER_NODE = 6;
/** The node that only asks renews its address in the store. */
const OF_ASKER = 1;

readOptions({ record: flag });

await withService({}, async ({ server, orders }) => {
  const askAll = (number) =>
    Promise.allSettled(KEYS.map((key) => orders.get(key).ask({ type: 'add', number }, PATIENCE)));
  await Promise.all(KEYS.map((key) => createOrder(orders, key)));
  await askAll(1);
  const client = new pg.Client(server.options);
  await client.connect();
  const { rows: tables } = await client.query(
    "select relname from pg_class where relname like 'chartmesh_%' and relkind = 'r'",
  );
  const records = tables.map(({ relname }) => relname).find((name) => /entit|record/.test(name));
  await client.query('begin');
  await client.query(`lock table ${records} in access exclusive mode`);
  const answers = askAll(2);
  let most = 0;
  for (let waitedMs = 0; waitedMs < LOCKED_MS; waitedMs += 200) {
    await pause(200);
    const { rows } = await client.query(
      "select count(*)::int as count from pg_stat_activity where backend_type = 'client backend'",
    );
    most = Math.max(most, rows[0].count - 1);
  }
  await client.query('commit');
  await client.end();
  const wrong = (await answers).filter(({ value }) => value !== 2);

  report({
    name: 'entities-locked',
    title: 'The table of all records is locked for a while',
    seeds: null,
    rows: [
      atMost('connections to the server', PER_NODE * NODES.length + OF_ASKER, most),
      exactly('events without their answer', 0, wrong.length),
    ],
    notes: wrong.slice(0, 3).map(({ reason, value }) => String(reason ?? value)),
  });
});
