import { createRequire } from 'node:module';
import { describe, expect, test } from 'vitest';
import type { SqliteDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { keysIn, LIFE } from '../../../support/sqlite.ts';
import { newRecord } from '../contract.ts';
import { changed, READ, running } from './file-watch.fixtures.ts';

const require = createRequire(import.meta.url);

/** Opens the file with another copy of SQLite than that of the store. */
const openWithOtherCopy = (file: string): SqliteDatabase => new (require('libsql'))(file);

describe('a session of the SQLite store fails permanently', () => {
  test('when another copy of SQLite has read the file and closed it, and loses nothing', async () => {
    const { file, session } = await running();
    const other = openWithOtherCopy(file);
    other.exec('update chartmesh_format set format = 1 where false');
    other.close();
    const written = session.write(newRecord(LIFE, 'b'));
    await expect(written).rejects.toMatchObject(changed('-wal was deleted'));
    await session.close();
    expect(await keysIn(sqliteStore(file))).toEqual(['a']);
  });

  test('when another copy of SQLite has written over its commits', async () => {
    const { file, session } = await running();
    const other = openWithOtherCopy(file);
    other.exec("create table users (name text); begin immediate; insert into users values ('u')");
    await session.write(newRecord(LIFE, 'b'));
    other.exec('commit');
    const error = changed('orders.db has gone back from commit 4 to commit 3');
    await expect(session.read(READ)).rejects.toMatchObject(error);
    await expect(session.renew(LIFE)).rejects.toMatchObject(error);
    other.close();
  });
});
