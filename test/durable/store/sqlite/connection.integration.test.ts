import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { LIFE, newFile, ownerOf } from '../../../support/sqlite.ts';
import { newRecord, storeContract } from '../contract.ts';

const Database = createRequire(import.meta.url)('libsql');

describe('the store with a database of libsql', () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-libsql-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  storeContract(async () => sqliteStore(new Database(join(folder, 'contract.db'))));
});

test('a store has closed its file when its session is closed', async () => {
  const file = newFile();
  const session = await ownerOf(sqliteStore(file));
  await session.write(newRecord(LIFE, 'a'));
  expect(readdirSync(dirname(file))).toEqual(['orders.db', 'orders.db-shm', 'orders.db-wal']);
  await session.close();
  expect(readdirSync(dirname(file))).toEqual(['orders.db']);
});
