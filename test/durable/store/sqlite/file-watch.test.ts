import { copyFileSync, renameSync, rmSync } from 'node:fs';
import { type FileHandle, open as openFile } from 'node:fs/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { keysIn, LIFE } from '../../../support/sqlite.ts';
import { newRecord } from '../contract.ts';
import { changed, READ, running } from './file-watch.fixtures.ts';

describe('a session of the SQLite store fails permanently', () => {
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
});
