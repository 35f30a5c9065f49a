/** Feeds between real processes. Needs a build. */
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { sqliteStore } from '../../../src/durable/index.ts';
import {
  writeContext,
  writeEntry,
  writeFacts,
} from '../../../src/durable/record/transition-entry.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { freePort } from '../../support/free-port.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { Program } from '../../support/program.ts';
import { newFile, sessionOf } from '../../support/sqlite.ts';

const NODE = fileURLToPath(new URL('../../support/node-feeds.mjs', import.meta.url));
const KEYS = [...'abcdefghij'];
const STEPS = Array.from({ length: 41 }, (_, n) => n + 1);

type Sql = (text: string) => Promise<readonly Record<string, unknown>[]>;

async function start(place: string, role: string, ...flags: readonly string[]): Promise<Program> {
  const program = new Program([...flags, NODE, place, role, `${await freePort()}`]);
  onTestFinished(() => program.dispose());
  return program;
}

async function countOf(sql: Sql, table: string): Promise<number> {
  return Number((await sql(`select count(*) as n from ${table}`))[0]?.n);
}

/**
 * Expects each transition to be written once and in order. The table `sales` has no unique
 * constraint, so a duplicate would be visible. Its column `n` gives the order of the writes.
 */
async function expectExactlyOnce(place: string, sql: Sql): Promise<void> {
  const seller = await start(place, 'sell');
  await seller.until(/started/);
  for (const pair of [
    ['7', '60'],
    ['1', '83'],
  ]) {
    const ends = await Promise.all(pair.map(async (role) => (await start(place, role)).exit()));
    expect(ends).toEqual(['SIGKILL', 'SIGKILL']);
  }
  // The next two consumers are killed from outside, at an arbitrary point of their work.
  const before = await countOf(sql, 'sales');
  const rivals = [await start(place, 'consume'), await start(place, 'consume')];
  await expect.poll(() => countOf(sql, 'sales'), { interval: 5 }).toBeGreaterThan(before);
  for (const { child } of rivals) child.kill('SIGKILL');
  await start(place, 'consume');
  await seller.until(/sold/);
  await expect.poll(() => countOf(sql, 'chartmesh_inbox')).toBe(0);
  const rows = await sql('select key, seq from sales order by n');
  const stepsOf = (key: string) => rows.filter((row) => row.key === key).map(({ seq }) => seq);
  expect(KEYS.map(stepsOf)).toEqual(KEYS.map(() => STEPS));
}

describePostgres('on PostgreSQL', () => {
  const lab = usePostgres();

  test('each transition of a feed is written once and in order, although its consumers are killed with kill -9', async () => {
    const { database } = await lab.database();
    const client = await lab.client({ database });
    await client.query('create table sales (n serial, key text, seq integer)');
    const { host, user } = lab.server.options;
    const url = `postgres://${user}@/${database}?host=${host}`;
    await expectExactlyOnce(url, async (text) => (await client.query(text)).rows);
  });
});

describe('on SQLite', () => {
  async function open() {
    const file = newFile();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec('pragma busy_timeout = 10000; pragma journal_mode = wal');
    database.exec('create table sales (n integer primary key, key text, seq integer)');
    const sql: Sql = async (text) => database.prepare(text).all({}).map(fieldsOf);
    return { file, database, sql };
  }

  test('each transition of a feed is written once and in order, although its consumers are killed with kill -9', async () => {
    const { file, sql } = await open();
    await expectExactlyOnce(file, sql);
  });

  test('a consumer with a heap of 64 MB processes a feed backlog of 100 MB', async () => {
    const { file, database, sql } = await open();
    await (await sessionOf(sqliteStore(database))).close();
    const facts = writeFacts({ event: { type: 'sell' }, emitted: [] }, 1_000);
    const step = { seq: 1, at: 0, by: null, version: 1, from: 'a', to: 'b', facts };
    const body = writeEntry({ ...step, context: writeContext('x'.repeat(100_000)) });
    database.exec(`
      with recursive steps (n) as (select 1 union all select n + 1 from steps where n < 1000)
      insert into chartmesh_inbox (cluster, kind, key, shard, body)
      select 'default', 'tills/sales', 'k' || (n % 50), 0, x'${Buffer.from(body).toString('hex')}'
      from steps`);
    await start(file, 'consume', '--max-old-space-size=64');
    await expect.poll(() => countOf(sql, 'sales'), { interval: 200 }).toBe(1_000);
  });
});
