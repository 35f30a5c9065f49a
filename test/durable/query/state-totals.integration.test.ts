import pg from 'pg';
import { describe, onTestFinished, test } from 'vitest';
import { postgresStore, sqliteStore } from '../../../src/durable/index.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { expectTotals, NAME } from './state-totals.fixtures.ts';

describe('on SQLite', () => {
  test(NAME, () => expectTotals(sqliteStore(newFile())));
});

describePostgres('on PostgreSQL', () => {
  test(NAME, async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    await expectTotals(postgresStore(pool));
  });
});
