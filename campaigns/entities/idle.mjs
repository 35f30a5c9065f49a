// Counts what three nodes ask of PostgreSQL while all entities sleep:
//   node campaigns/entities/idle.mjs [--sleepers 1000] [--seconds 600]
import pg from 'pg';
import { atMost, exactly } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { createOrder, NODES, pause, withService } from './service.mjs';

const PATIENCE = { timeoutMs: 30_000 };
const TOGETHER = 100;
const MONTH_MS = 30 * 86_400_000;
/**
 * Long enough for all entities to sleep, and for the server's statistics to include their last
 * writes.
 */
const SLEEP_MS = 15_000;
/** Each second a node renews its address and reads the others. The asking node does only that. */
const DISCOVERY_PER_SECOND = 2;

const { sleepers, seconds } = readOptions({
  sleepers: whole(1_000, { max: 1_000_000 }),
  // The count can be off by one firing of each timer, 11 transactions in all, and PostgreSQL
  // updates it late. The limit allows only 3 extra transactions a minute, so a short run may fail
  // by chance.
  seconds: whole(600, { min: 10, max: 3_600 }),
  record: flag,
});

await withService({}, async ({ server, orders }) => {
  const client = new pg.Client(server.options);
  await client.connect();
  const numberIn = async (query) => Number((await client.query(query)).rows[0].number);
  // The server's own work would count, too.
  await client.query('alter system set autovacuum = off');
  await client.query('select pg_reload_conf()');

  const moments = [Date.now() + MONTH_MS];
  const plan = async (key) => {
    const order = await createOrder(orders, key);
    await order.ask({ type: 'plan', moments }, PATIENCE);
  };
  for (let first = 0; first < sleepers; first += TOGETHER) {
    const count = Math.min(TOGETHER, sleepers - first);
    const keys = Array.from({ length: count }, (_, index) => `s${first + index}`);
    await Promise.all(keys.map(plan));
  }
  await pause(SLEEP_MS);
  const transactions = () =>
    numberIn(`select xact_commit + xact_rollback as number from pg_stat_database
      where datname = current_database()`);
  const before = await transactions();
  await pause(seconds * 1_000);
  const ofAll = ((await transactions()) - before) / seconds;
  const perSecond = (ofAll - DISCOVERY_PER_SECOND) / NODES.length;
  const planned = await numberIn(`select count(*) as number from chartmesh_entity
    where due > extract(epoch from now()) * 1000`);
  await client.end();

  report({
    name: 'entities-idle',
    title: 'Three nodes have nothing to do, and all entities sleep',
    seeds: null,
    rows: [
      exactly('sleeping entities with a delay', sleepers, planned),
      // The limit covers discovery, one lease renewal each second, and a few polls for due entities
      // each minute.
      atMost('transactions of a node per second', DISCOVERY_PER_SECOND + 1.2, perSecond),
    ],
  });
});
