/** Puts the stored rows of a format into the tables of format 2, in SQLite and in PostgreSQL. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { describe, onTestFinished, test } from 'vitest';
import { type EntityStore, postgresStore, sqliteStore } from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

type Row = Readonly<Record<string, string | number | Buffer>>;

const stored = (name: string) => readFileSync(new URL(`../store/${name}`, import.meta.url), 'utf8');

/** `format` is the number of a record format, or the name of another sample's folder. */
export function tablesOf(format: number | string): Readonly<Record<string, readonly Row[]>> {
  const folder = typeof format === 'number' ? `format-${format}` : format;
  return JSON.parse(stored(`${folder}/rows.json`), (column, value) =>
    column === 'body' ? Buffer.from(value, 'base64') : value,
  );
}

/** The entities of the sample whose envelopes have that format, as `kind/key`. */
export function entitiesIn(format: number): readonly string[] {
  const rows = tablesOf(format).chartmesh_entity ?? [];
  return rows
    .filter(({ body }) => (body as Buffer)[1] === format)
    .map(({ kind, key }) => `${kind}/${key}`);
}

export function testSample(
  format: number | string,
  expectToContinue: (store: EntityStore) => Promise<void>,
): void {
  const rows = Object.entries(tablesOf(format)).flatMap(([table, own]) =>
    own.map((row) => ({ table, row })),
  );

  describe('with SQLite', () => {
    test(`the stored sample of format ${format} resumes from a SQLite file`, async () => {
      const folder = mkdtempSync(join(tmpdir(), 'chartmesh-format-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const file = join(folder, 'sample.db');
      const database = openDatabase(file);
      database.exec(stored('format-2/sqlite.sql'));
      for (const { table, row } of rows) {
        const columns = Object.keys(row);
        const values = columns.map((name) => `:${name}`);
        database.prepare(`insert into ${table} (${columns}) values (${values})`).run(row);
      }
      database.close();
      await expectToContinue(sqliteStore(file));
    });
  });

  describePostgres('with PostgreSQL', () => {
    test(`the stored sample of format ${format} resumes from a PostgreSQL database`, async () => {
      const server = await PostgresServer.start();
      onTestFinished(() => server.stop());
      const pool = new pg.Pool(server.options);
      await pool.query(stored('format-2/postgres.sql'));
      for (const { table, row } of rows) {
        const columns = Object.keys(row);
        const values = columns.map((_, index) => `$${index + 1}`);
        await pool.query(
          `insert into ${table} (${columns}) values (${values})`,
          Object.values(row),
        );
      }
      await pool.end();
      await expectToContinue(postgresStore(new pg.Pool(server.options)));
    });
  });
}
