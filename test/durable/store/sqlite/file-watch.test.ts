import { copyFileSync, cpSync, renameSync, rmSync } from 'node:fs';
import { type FileHandle, open as openFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadDriver, type SqliteDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { describeSqlite, keysIn, LIFE, newFile, ownerOf } from '../../../support/sqlite.ts';
import { newRecord } from '../contract.ts';

const require = createRequire(import.meta.url);
const READ = { kind: 'orders', key: 'a', shard: 3, life: LIFE, was: null };

const changed = (cause: string, outcome = 'undone') => ({
  code: 'STORE_FAILED',
  reason: 'file_changed',
  outcome,
  retryable: false,
  hint: expect.stringContaining('pass that database to sqliteStore()'),
  cause: { message: expect.stringContaining(cause) },
});

/** A session that has stored the entity `a`. */
async function running() {
  const file = newFile();
  const session = await ownerOf(sqliteStore(file));
  await session.write(newRecord(LIFE, 'a'));
  return { file, session };
}

/** Opens the file with another copy of SQLite than that of the store. */
async function openWithOtherCopy(file: string): Promise<SqliteDatabase> {
  if ((await loadDriver()).name !== 'libsql') return new (require('libsql'))(file);
  const installed = dirname(dirname(require.resolve('libsql')));
  const copy = join(dirname(file), 'node_modules');
  for (const name of ['libsql', '@libsql', '@neon-rs', 'detect-libc']) {
    cpSync(join(installed, name), join(copy, name), { recursive: true });
  }
  return new (require(join(copy, 'libsql')))(file);
}

describeSqlite('a session of the SQLite store fails permanently', () => {
  test.each(['', '-wal', '-shm'])('when orders.db%s is deleted', async (end) => {
    const { file, session } = await running();
    rmSync(file + end);
    const error = changed(`orders.db${end} was deleted or moved`);
    await expect(session.renew(LIFE)).rejects.toMatchObject(error);
    await expect(session.read(READ)).rejects.toMatchObject(error);
    await expect(session.write(newRecord(LIFE, 'b'))).rejects.toMatchObject(error);
  });

  test('when the file is replaced, even after the original is back', async () => {
    const { file, session } = await running();
    renameSync(file, `${file}.first`);
    copyFileSync(`${file}.first`, file);
    await expect(session.read(READ)).rejects.toMatchObject(changed('orders.db was replaced'));
    renameSync(`${file}.first`, file);
    await expect(session.read(READ)).rejects.toMatchObject(changed('orders.db was replaced'));
    await session.close();
    expect(await keysIn(sqliteStore(file))).toEqual(['a']);
  });

  test('and confirms no write whose WAL was deleted during the sync', async () => {
    const { file, session } = await running();
    const handle = await openFile(`${file}.any`, 'w');
    const disk: FileHandle = Object.getPrototypeOf(handle);
    await handle.close();
    const spy = vi.spyOn(disk, 'datasync').mockImplementation(async () => rmSync(`${file}-wal`));
    onTestFinished(() => spy.mockRestore());
    const written = session.write(newRecord(LIFE, 'b'));
    await expect(written).rejects.toMatchObject(changed('-wal was deleted', 'unknown'));
  });

  test('when another copy of SQLite has read the file and closed it, and loses nothing', {
    tags: 'slow',
  }, async () => {
    const { file, session } = await running();
    const other = await openWithOtherCopy(file);
    other.exec('update chartmesh_format set format = 1 where false');
    other.close();
    const written = session.write(newRecord(LIFE, 'b'));
    await expect(written).rejects.toMatchObject(changed('-wal was deleted'));
    await session.close();
    expect(await keysIn(sqliteStore(file))).toEqual(['a']);
  });

  test('when another copy of SQLite has written over its commits', { tags: 'slow' }, async () => {
    const { file, session } = await running();
    const other = await openWithOtherCopy(file);
    other.exec("create table users (name text); begin immediate; insert into users values ('u')");
    await session.write(newRecord(LIFE, 'b'));
    other.exec('commit');
    const error = changed('orders.db is back at commit 3, after 4');
    await expect(session.read(READ)).rejects.toMatchObject(error);
    await expect(session.renew(LIFE)).rejects.toMatchObject(error);
    other.close();
  });
});
