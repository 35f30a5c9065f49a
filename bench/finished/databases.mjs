// The databases of the benchmark. Each calls `measure` with its `store`, and with `copy(from, to)`,
// which raises the number of finished orders from `from` to `to`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import pg from 'pg';
import { postgresStore, sqliteStore } from '../../dist/durable/index.js';
import { PostgresServer } from '../../harness/postgres-server.mjs';

export const DATABASES = { postgres: onPostgres, sqlite: onSqlite };

const FIRST_SINCE = Date.now() - 365 * 86_400_000;
const KEY = "'o' || (100000000 + n)";
/** A customer has ten orders. */
const CUSTOMER = '(100000000 + n / 10)';

/** Keys, times and values all grow with `n`, so that the rows are appended to each index. */
const copies = (numbers, json) => [
  `insert into chartmesh_entity
    (cluster, kind, key, shard, state, since, version, tag, body, status, revision, fields)
  select cluster, kind, ${KEY}, n % 256, state, ${FIRST_SINCE} + n, version, n, body, status,
    revision, cast('{"*":"customer","customer":"\\"c' || ${CUSTOMER} || '\\""}' as ${json})
  from (select * from chartmesh_entity
    where cluster = 'default' and kind = 'orders' and key = 'paid' limit 1) e cross join ${numbers}`,
  `insert into chartmesh_field (cluster, kind, field, value, key)
  select 'default', 'orders', 'customer', '"c' || ${CUSTOMER} || '"', ${KEY} from ${numbers}`,
];

async function onPostgres(measure) {
  const server = await PostgresServer.start(['shared_buffers=1GB', 'max_wal_size=4GB']);
  const pool = new pg.Pool(server.options);
  const copy = async (from, to) => {
    const statements = copies(`generate_series(${from}, ${to - 1}) n`, 'jsonb');
    await Promise.all(statements.map((statement) => pool.query(statement)));
    // In a real database, autovacuum would long since have processed rows this old.
    await pool.query('vacuum analyze');
  };
  try {
    await measure({ store: postgresStore(pool), copy });
  } finally {
    await pool.end();
    await server.stop();
  }
}

async function onSqlite(measure) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-finished-'));
  const file = join(folder, 'shop.db');
  const copy = (from, to) => {
    const numbers = `(with recursive numbers (n) as (
      select ${from} union all select n + 1 from numbers where n < ${to - 1}) select n from numbers)`;
    const database = new DatabaseSync(file);
    for (const statement of copies(numbers, 'text')) database.exec(statement);
    database.exec('pragma wal_checkpoint(truncate)');
    database.close();
  };
  try {
    await measure({ store: sqliteStore(file), copy });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
