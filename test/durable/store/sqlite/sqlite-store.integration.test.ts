import { type FileHandle, open as openFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import type { Clock } from '../../../../src/ports.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { newRecord } from '../contract.ts';
import { folder, LIFE } from './sqlite-store.fixtures.ts';

describe('the store in a file of SQLite', () => {
  let sessions: readonly StoreSession[] = [];
  afterEach(async () => {
    await Promise.all(sessions.map((session) => session.close()));
    sessions = [];
  });

  async function open(file: string, clock = systemClock): Promise<StoreSession> {
    const session = await sqliteStore(join(folder, file)).open('shop', clock);
    sessions = [...sessions, session];
    return session;
  }

  async function owned(file: string, clock = systemClock): Promise<StoreSession> {
    const session = await open(file, clock);
    await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4);
    await session.claim(LIFE, await session.shards());
    return session;
  }

  test('a write waits while another process writes, without blocking this process', async () => {
    let isWritten = false;
    // The first write never times out, however busy the machine is.
    const now = () => (isWritten ? systemClock.now() : 0);
    const session = await owned('busy.db', { ...systemClock, now });
    const database = openDatabase(join(folder, 'busy.db'));
    database.exec('begin immediate');
    const written = session.write(newRecord(LIFE, 'a')).then((value) => {
      isWritten = value;
    });
    // Reads and timers of this process run meanwhile.
    for (let round = 0; round < 5; round += 1) {
      await new Promise((resolve) => setTimeout(resolve, 5));
      const request = { kind: 'orders', key: 'a', shard: 3, life: LIFE, was: null };
      expect(await session.read(request)).toMatchObject({ isMine: true, tag: null });
    }
    expect(isWritten).toBe(false);
    database.exec('commit');
    await written;
    expect(isWritten).toBe(true);

    database.exec('begin immediate');
    const late = { reason: 'timeout', outcome: 'undone' };
    await expect(session.write(newRecord(LIFE, 'b'))).rejects.toMatchObject(late);
    database.exec('rollback');
    database.close();
  });

  describe('syncing to the disk', () => {
    let disk: FileHandle;
    beforeEach(async () => {
      const file = await openFile(join(folder, 'any'), 'w');
      disk = Object.getPrototypeOf(file);
      await file.close();
    });
    afterEach(() => void vi.restoreAllMocks());

    test('gets a longer timeout for a large record, and so do the writes behind it', async () => {
      const delays: number[] = [];
      const setTimeout: Clock['setTimeout'] = (fire, delayMs) => {
        delays.push(delayMs);
        return systemClock.setTimeout(fire, delayMs);
      };
      const session = await owned('large.db', { ...systemClock, now: () => 0, setTimeout });
      await session.write(newRecord(LIFE, 'a', { body: new Uint8Array(4 * 1_048_576) }));
      await session.renew(LIFE);
      expect(delays.slice(-3)).toEqual([1_000, 2_000, 2_000]);
    });

    test('that hangs makes the write time out with an unknown outcome', async () => {
      const session = await owned('still.db');
      let finish = () => {};
      vi.spyOn(disk, 'datasync').mockImplementationOnce(
        () =>
          new Promise((resolve) => {
            finish = resolve;
          }),
      );
      const late = { reason: 'timeout', outcome: 'unknown' };
      await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(late);
      finish();
      expect(await session.write(newRecord(LIFE, 'b'))).toBe(true);
    });
  });
});
