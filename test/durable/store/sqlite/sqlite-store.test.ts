import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, open as openFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import {
  afterAll,
  afterEach,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { createMachine } from 'xstate';
import { entities } from '../../../../src/durable/index.ts';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { WalFile } from '../../../../src/durable/store/sqlite/wal-file.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describeSqlite } from '../../../support/sqlite.ts';
import { newRecord, storeContract } from '../contract.ts';
import { expectSample, sampleOf } from '../format-1/sample.ts';

const LIFE = 7;
const folder = mkdtempSync(join(tmpdir(), 'chartmesh-sqlite-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const setupProblem = (reason: string, hint: string) => ({
  code: 'STORE_SETUP',
  reason,
  hint: expect.stringContaining(hint),
});

test('without SQLite a node names the command that installs it', async () => {
  // Neither Node.js nor a package has SQLite.
  vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
  vi.doMock('better-sqlite3', () => {
    throw new Error('not installed');
  });
  onTestFinished(() => {
    vi.restoreAllMocks();
    vi.doUnmock('better-sqlite3');
  });
  const missing = { code: 'MISSING_PACKAGE', hint: 'Run `npm install better-sqlite3@12`.' };
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  const options = { name: 'orders', machine: createMachine({}) };
  const orders = entities(cluster, { ...options, store: sqliteStore(join(folder, 'none.db')) });
  await expect(orders.started).rejects.toMatchObject(missing);
  const asked = orders.get('o-17').ask({ type: 'pay' });
  await expect(asked).rejects.toMatchObject({ reason: 'not_served', cause: missing });
});

describe('the file', () => {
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
    ['https://example.org/a.db', 'mkdir'],
    [new URL('https://example.org/a.db'), 'a path'],
    [':memory:', 'memoryStore()'],
  ])('cannot be %s', async (given, hint) => {
    const open = async () => Reflect.apply(sqliteStore, null, [given]).open('shop', systemClock);
    await expect(open()).rejects.toMatchObject({ hint: expect.stringContaining(hint) });
  });

  test('needs a folder', async () => {
    const missing = join(folder, 'missing');
    const problem = setupProblem('file', `mkdir -p "${missing}"`);
    const opened = sqliteStore(join(missing, 'a.db')).open('shop', systemClock);
    await expect(opened).rejects.toMatchObject(problem);
  });
});

describeSqlite('the store in a file of SQLite', () => {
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

  test('a file of another kind is refused', async () => {
    writeFileSync(
      join(folder, 'text.db'),
      'no database, and long enough to have a header '.repeat(9),
    );
    await expect(open('text.db')).rejects.toMatchObject(setupProblem('file', 'new file'));
    mkdirSync(join(folder, 'folder.db'));
    await expect(open('folder.db')).rejects.toMatchObject(setupProblem('file', 'rights'));
  });

  test('tables of format 1 are read by this release', async () => {
    const database = await openDatabase(join(folder, 'format-1.db'));
    database.exec(sampleOf('sqlite'));
    database.close();
    await expectSample(await open('format-1.db'));
  });

  test('a newer format is refused by its number', async () => {
    await open('newer.db');
    const database = await openDatabase(join(folder, 'newer.db'));
    database.exec('update chartmesh_format set format = 2');
    database.close();
    const problem = { reason: 'format', message: expect.stringContaining('format 2') };
    await expect(open('newer.db')).rejects.toMatchObject(problem);
  });

  test('a write waits while another process writes, and this process goes on', async () => {
    let isWritten = false;
    // The time limit of the first write does not pass, however busy the machine is.
    const now = () => (isWritten ? systemClock.now() : 0);
    const session = await owned('busy.db', { ...systemClock, now });
    const database = await openDatabase(join(folder, 'busy.db'));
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

  describe('the disk', () => {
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
    ])('has a write before the answer, and before %s of it', async (_, file, isOther) => {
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
      const looked = vi.spyOn(WalFile.prototype, 'look');
      const read = reader.read(request).then(({ tag }) => steps.push(`read ${tag !== null}`));
      // An answer that does not wait for the disk comes in the turn of the transaction.
      await expect.poll(() => looked.mock.calls.length).toBe(1);
      await setImmediate();
      steps.push('on the disk');
      finish();
      await Promise.all([written, read]);
      expect(steps.toSorted()).toEqual(['on the disk', 'read true', 'written']);
      expect(steps[0]).toBe('on the disk');
    });

    test('has the pages of a checkpoint before the next writes, on macOS, too', async () => {
      const database = await openDatabase(join(folder, 'checkpoint.db'));
      database.exec('pragma journal_mode = wal; create table any (id)');
      const wal = await WalFile.open(database, systemClock);
      expect(database.prepare('pragma synchronous').get()).toMatchObject({ synchronous: 1 });
      const full = { checkpoint_fullfsync: 1 };
      expect(database.prepare('pragma checkpoint_fullfsync').get()).toMatchObject(full);
      await wal?.close();
      database.close();
    });

    test('may stand still: then nobody knows whether it has the write', async () => {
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

    test('is not trusted after a failure', async () => {
      const session = await owned('broken.db');
      vi.spyOn(disk, 'datasync').mockRejectedValueOnce(new Error('EIO'));
      const failed = { reason: 'failed', outcome: 'unknown', cause: { message: 'EIO' } };
      await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(failed);
      await expect(session.write(newRecord(LIFE, 'b'))).rejects.toMatchObject(failed);
      await expect(session.shards()).rejects.toMatchObject(failed);
    });
  });
});
