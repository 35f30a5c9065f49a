/** The rows of entities with deferred events, as the first release of format 3 wrote them. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import {
  type EntityStore,
  entities,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { describeSqlite } from '../../support/sqlite.ts';
import { deskKind } from '../store/format-3/machines.ts';

type Row = Readonly<Record<string, string | number | Buffer>>;

const stored = (name: string) => readFileSync(new URL(`../store/${name}`, import.meta.url), 'utf8');

const tables: Readonly<Record<string, readonly Row[]>> = JSON.parse(
  stored('format-3/rows.json'),
  (column, value) => (column === 'body' ? Buffer.from(value, 'base64') : value),
);
const ROWS = Object.entries(tables).flatMap(([table, rows]) => rows.map((row) => ({ table, row })));

async function expectToContinue(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const desks = entities(cluster, deskKind);
  const desk = desks.get('waiting');
  // Both are retries of deferred events.
  await desk.post({ type: 'note', text: 'posted' }, { once: 'post 1' });
  const answer = desk.ask({ type: 'note', text: 'asked' }, { once: 'ask 1' });
  await desk.ask({ type: 'open' });
  expect(await answer).toBe(2);
  expect((await desk.snapshot())?.context.notes).toEqual(['posted', 'asked']);
  await expect
    .poll(() => desks.deadLetters())
    .toMatchObject([
      { key: 'refusing', reason: 'finished', by: 'bob', event: { type: 'note', text: 'late' } },
    ]);
}

test('both entities of the sample have format 3', () => {
  expect(tables.chartmesh_entity?.map(({ body }) => Buffer.from(body as Buffer)[1])).toEqual([
    3, 3,
  ]);
});

describeSqlite('with SQLite', () => {
  test('format 3 in a file', { tags: 'slow' }, async () => {
    const folder = mkdtempSync(join(tmpdir(), 'chartmesh-format-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'desks.db');
    const database = await openDatabase(file);
    database.exec(stored('format-2/sqlite.sql'));
    for (const { table, row } of ROWS) {
      const columns = Object.keys(row);
      const values = columns.map((name) => `:${name}`);
      database.prepare(`insert into ${table} (${columns}) values (${values})`).run(row);
    }
    database.close();
    await expectToContinue(sqliteStore(file));
  });
});

describePostgres('with PostgreSQL', () => {
  test('format 3 in a database', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    await pool.query(stored('format-2/postgres.sql'));
    for (const { table, row } of ROWS) {
      const columns = Object.keys(row);
      const values = columns.map((_, index) => `$${index + 1}`);
      await pool.query(`insert into ${table} (${columns}) values (${values})`, Object.values(row));
    }
    await pool.end();
    await expectToContinue(postgresStore(new pg.Pool(server.options)));
  });
});
