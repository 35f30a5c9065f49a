import { mkdirSync, writeFileSync } from 'node:fs';
import { type FileHandle, open as openFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { WalFile } from '../../../../src/durable/store/sqlite/wal-file.ts';
import type { Clock } from '../../../../src/ports.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { newRecord, storeContract } from '../contract.ts';
import { LATE_POSTS, STRAY_POSTS } from '../stray-posts.ts';
import { folder, LIFE } from './sqlite-store.fixtures.ts';

const setupProblem = (reason: string, hint: string) => ({
  code: 'STORE_SETUP',
  reason,
  hint: expect.stringContaining(hint),
});

describe('the file argument of `sqliteStore`', () => {
  const file = join(folder, 'with space.db');
  const store = sqliteStore(file);

  test.each<[string, string | URL]>([
    ['a relative path', relative(process.cwd(), file)],
    ['a URL', pathToFileURL(file)],
    ['a URL as text', pathToFileURL(file).href],
    ['a relative path as SQLite writes it', `file:${relative(process.cwd(), file)}?cache=private`],
  ])('may be given as %s', (_, given) => {
    expect(sqliteStore(given)).toBe(store);
  });

  test.each([
    ['', 'a path'],
    [undefined, 'a path'],
    ['https://example.org/a.db', 'a plain path'],
    [new URL('https://example.org/a.db'), 'a path'],
    [':memory:', 'memoryStore()'],
  ])('cannot be %s', async (given, hint) => {
    const open = async () => Reflect.apply(sqliteStore, null, [given]).open('shop', systemClock);
    await expect(open()).rejects.toMatchObject({ hint: expect.stringContaining(hint) });
  });

  test('must be in an existing folder', async () => {
    const missing = join(folder, 'missing');
    const problem = setupProblem('file', `mkdir -p "${missing}"`);
    const opened = sqliteStore(join(missing, 'a.db')).open('shop', systemClock);
    await expect(opened).rejects.toMatchObject(problem);
  });
});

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

  storeContract(async () => sqliteStore(join(folder, 'contract.db')));

  test('many nodes that create the tables at the same moment all succeed', async () => {
    expect(await Promise.all(Array.from({ length: 6 }, () => open('new.db')))).toHaveLength(6);
  });

  test('a node waits for a file that another process is creating', async () => {
    const other = openDatabase(join(folder, 'locked.db'));
    other.exec('begin exclusive; create table first (a)');
    const clock: Clock = {
      ...systemClock,
      setTimeout: (fire: () => void) => {
        clock.setTimeout = systemClock.setTimeout;
        other.exec('commit');
        return systemClock.setTimeout(fire, 0);
      },
    };
    const session = await sqliteStore(join(folder, 'locked.db')).open('shop', clock);
    expect(await session.nodes()).toEqual([]);
    await session.close();
    other.close();
  });

  test('a file that is not a database is refused', async () => {
    writeFileSync(
      join(folder, 'text.db'),
      'no database, and long enough to have a header '.repeat(9),
    );
    await expect(open('text.db')).rejects.toMatchObject(
      setupProblem('file', 'a file that does not exist yet'),
    );
    mkdirSync(join(folder, 'folder.db'));
    await expect(open('folder.db')).rejects.toMatchObject(setupProblem('file', 'write access'));
  });

  test('a newer format is refused by its number', async () => {
    await open('newer.db');
    const database = openDatabase(join(folder, 'newer.db'));
    database.exec('update chartmesh_format set format = 3');
    database.close();
    const problem = { reason: 'format', message: expect.stringContaining('format 3') };
    await expect(open('newer.db')).rejects.toMatchObject(problem);
  });

  test('a value that the driver cannot bind fails only its own write', async () => {
    const session = await owned('value.db');
    const { run } = Connection.prototype;
    const spy = vi.spyOn(Connection.prototype, 'run').mockImplementation(function (
      this: Connection,
      text,
      values,
    ) {
      if (values?.key === 'bad') throw new TypeError('cannot be bound');
      return run.call(this, text, values);
    });
    onTestFinished(() => spy.mockRestore());
    const writes = ['a', 'bad', 'b'].map((key) => session.write(newRecord(LIFE, key)));
    const refused = { reason: { reason: 'refused', cause: { message: 'cannot be bound' } } };
    expect(await Promise.allSettled(writes)).toMatchObject([
      { value: true },
      refused,
      { value: true },
    ]);
  });

  test('plain SQL may add an event with a type to the inbox', async () => {
    const session = await owned('plain.db');
    const database = openDatabase(join(folder, 'plain.db'));
    const add = (key: string, event: string) =>
      database.exec(
        `insert into chartmesh_inbox (cluster, kind, key, event) values ('shop', 'orders', ${key}, ${event})`,
      );
    add("'a'", `'{"type":"pay"}'`);
    expect(() => add("'a'", "'{}'")).toThrow('CHECK');
    expect(() => add("'a'", 'null')).toThrow('CHECK');
    expect(() => add("''", `'{"type":"pay"}'`)).toThrow('CHECK');
    expect(() => add("'a' || char(0)", `'{"type":"pay"}'`)).toThrow('CHECK');
    database.close();
    const query = { kind: 'orders', isParked: false, shards: [], after: null, limit: 9 };
    expect((await session.waiting(query)).keys).toMatchObject([
      { shard: -1, key: 'a', status: null },
    ]);
    const { inbox } = await session.read({
      kind: 'orders',
      key: 'a',
      shard: 3,
      life: LIFE,
      was: null,
      inbox: 9,
    });
    expect(inbox).toMatchObject([{ id: 1, once: null, body: null, event: '{"type":"pay"}' }]);
  });

  test('a post to an unknown cluster name counts as late in a cluster that serves its kind', async () => {
    const session = await owned('stray.db');
    const database = openDatabase(join(folder, 'stray.db'));
    database.exec(STRAY_POSTS);
    database.close();
    expect(await session.trouble(LATE_POSTS)).toMatchObject({ late: 2, lateSince: 2 });
  });

  test('erasing removes the history of that entity only', async () => {
    const session = await owned('history.db');
    const database = openDatabase(join(folder, 'history.db'));
    database.exec(`
      with recursive steps (n) as (select 1 union all select n + 1 from steps where n < 1201)
      insert into chartmesh_history select 'shop', 'orders', 'a', 5 + n / 1201, n, n, x'01' from steps`);
    const left = () => database.prepare('select born from chartmesh_history').all({}).length;
    const removal = newRecord(LIFE, 'a', { erases: 5 });
    await session.write(removal);
    const next = { was: removal.tag, columns: { ...removal.columns, born: 6 } };
    await session.write(newRecord(LIFE, 'a', next));
    expect(left()).toBe(201);
    expect(await session.clean(0)).toBe(200);
    expect(left()).toBe(1);
    expect(database.prepare('select * from chartmesh_erase').all({})).toEqual([]);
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

    test.each([
      ['its process tells', 'disk.db', false],
      ['another process tells', 'disk-of-two.db', true],
    ])(
      'comes before a write is confirmed, and before %s a reader about it',
      async (_, file, isOther) => {
        const session = await owned(file);
        const reader = isOther ? await open(file) : session;
        const steps: string[] = [];
        let finish = () => {};
        const finished = new Promise<void>((resolve) => {
          finish = resolve;
        });
        const datasync = vi.spyOn(disk, 'datasync').mockReturnValue(finished);
        const written = session.write(newRecord(LIFE, 'a')).then(() => steps.push('written'));
        await expect.poll(() => datasync.mock.calls.length).toBe(1);
        const request = { kind: 'orders', key: 'a', shard: 3, life: LIFE, was: null };
        const looked = vi.spyOn(WalFile.prototype, 'detectCommits');
        const read = reader.read(request).then(({ tag }) => steps.push(`read ${tag !== null}`));
        // A reply that does not wait for the disk would come in the tick of the transaction.
        await expect.poll(() => looked.mock.calls.length).toBe(1);
        await setImmediate();
        steps.push('on the disk');
        finish();
        await Promise.all([written, read]);
        expect(steps.toSorted()).toEqual(['on the disk', 'read true', 'written']);
        expect(steps[0]).toBe('on the disk');
      },
    );

    test('includes the pages of a checkpoint, with a full fsync on macOS', async () => {
      const connection = Connection.open(join(folder, 'checkpoint.db'));
      connection.exec('pragma journal_mode = wal; create table any (id)');
      const wal = await WalFile.open(connection, systemClock);
      expect(connection.pragma('synchronous')).toBe(1);
      expect(connection.pragma('checkpoint_fullfsync')).toBe(1);
      await wal?.close();
      connection.close();
    });

    test('that has failed once makes all later operations fail', async () => {
      const session = await owned('broken.db');
      vi.spyOn(disk, 'datasync').mockRejectedValueOnce(new Error('EIO'));
      const failed = { reason: 'failed', outcome: 'unknown', cause: { message: 'EIO' } };
      await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(failed);
      await expect(session.write(newRecord(LIFE, 'b'))).rejects.toMatchObject(failed);
      await expect(session.shards()).rejects.toMatchObject(failed);
    });
  });
});
