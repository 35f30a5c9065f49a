/** `libsql` as the only SQLite, as on a fresh Node.js 20. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { loadDriver } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { LIFE, newFile, ownerOf } from '../../../support/sqlite.ts';
import { newRecord, storeContract } from '../contract.ts';

vi.mock('better-sqlite3', () => {
  throw new Error('not installed');
});

const folder = mkdtempSync(join(tmpdir(), 'chartmesh-libsql-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
beforeEach(() => {
  const hidden = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
  return () => hidden.mockRestore();
});

describe('the store with libsql', () => {
  storeContract(async () => sqliteStore(join(folder, 'contract.db')));

  test('has closed its file when its session is closed', async () => {
    expect((await loadDriver()).name).toBe('libsql');
    const file = newFile();
    const session = await ownerOf(sqliteStore(file));
    await session.write(newRecord(LIFE, 'a'));
    expect(readdirSync(dirname(file))).toEqual(['orders.db', 'orders.db-shm', 'orders.db-wal']);
    await session.close();
    expect(readdirSync(dirname(file))).toEqual(['orders.db']);
  });
});
