/** The store on a database that the application has opened, with each available driver. */
import { copyFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { describe, expect, onTestFinished, test } from 'vitest';
import { fieldOf, type SqliteDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { keysIn, LIFE, newFile, ownerOf, sessionOf } from '../../../support/sqlite.ts';
import { newMessage, newRecord } from '../contract.ts';

const require = createRequire(import.meta.url);
const READ = { kind: 'orders', key: 'a', shard: 3, life: LIFE, was: null };

/**
 * Each driver is opened with non-default options that change what its statements take and return.
 */
const DRIVERS: Record<string, (file: string) => SqliteDatabase> = {
  'node:sqlite': (file) => {
    const options = { readBigInts: true, returnArrays: true, allowBareNamedParameters: false };
    return new (require('node:sqlite').DatabaseSync)(file, options);
  },
  'better-sqlite3': (file) => new (require('better-sqlite3'))(file).defaultSafeIntegers(),
  libsql: (file) => new (require('libsql'))(file).defaultSafeIntegers(),
};

/** `better-sqlite3` has to be compiled, so only a variant of the gate installs it. */
const PRESENT = Object.entries(DRIVERS).filter(([name, open]) => {
  try {
    open(':memory:').close();
    return true;
  } catch {
    return name !== 'better-sqlite3';
  }
});

function numberOf(database: SqliteDatabase, text: string): number {
  const [row] = database.prepare(text).all({});
  return Number(Object.values(row ?? {})[0]);
}

/** A clock on which timeouts expire only after `pass`. `waiting` resolves at the next retry. */
function patientClock() {
  let nowMs = 0;
  let retried = () => {};
  const clock: typeof systemClock = {
    ...systemClock,
    now: () => nowMs,
    setTimeout: (fire, delayMs) => {
      if (delayMs < 10) retried();
      return systemClock.setTimeout(fire, delayMs < 10 ? delayMs : 60_000);
    },
  };
  const waiting = () =>
    new Promise<void>((resolve) => {
      retried = resolve;
    });
  const pass = () => {
    nowMs += 1_000;
  };
  return { clock, waiting, pass };
}

describe.each(PRESENT)('the store on a database of %s', (_, open) => {
  function application(file = newFile()) {
    const database = open(file);
    onTestFinished(() => void database.close());
    database.exec('create table if not exists users (name text)');
    return { file, database, store: sqliteStore(database) };
  }

  test('stores entities, and leaves the database open and its main file complete', async () => {
    const { file, database, store } = application();
    expect(sqliteStore(database)).toBe(store);
    const session = await ownerOf(store);
    const record = newRecord(LIFE, 'a', { sent: [newMessage('a', 'm')] });
    expect(await session.write(record)).toBe(true);
    const { body, ...rest } = await session.read({ ...READ, inbox: 1 });
    expect(rest).toMatchObject({ isMine: true, tag: record.tag, inbox: [{ id: 1 }] });
    expect(body instanceof Uint8Array && Buffer.from(body).toString()).toBe('first');
    await session.close();
    database.exec("insert into users values ('u')");
    expect(await keysIn(store)).toEqual(['a']);
    copyFileSync(file, `${file}.copy`);
    expect(await keysIn(sqliteStore(`${file}.copy`))).toEqual(['a']);
  });

  test('keeps the settings of the application, except for the journal mode', async () => {
    const { database, store } = application();
    database.exec('pragma synchronous = extra; pragma busy_timeout = 1234');
    await (await ownerOf(store)).write(newRecord(LIFE, 'a'));
    expect(numberOf(database, 'pragma synchronous')).toBe(3);
    expect(numberOf(database, 'pragma busy_timeout')).toBe(1_234);
    expect(numberOf(database, "select journal_mode = 'wal' from pragma_journal_mode")).toBe(1);
  });

  test('waits for a transaction of the application, and takes no part in it', async () => {
    const { database, store } = application();
    const { clock, waiting } = patientClock();
    const session = await ownerOf(store, clock);
    database.exec("begin; insert into users values ('undone')");
    const written = session.write(newRecord(LIFE, 'a'));
    await waiting();
    database.exec('rollback');
    expect(await written).toBe(true);
    expect(numberOf(database, 'select count(*) from users')).toBe(0);
    expect(await keysIn(store)).toEqual(['a']);
  });

  test('reports a transaction that lasts too long, and leaves it open', async () => {
    const { database, store } = application();
    const { clock, waiting, pass } = patientClock();
    const session = await ownerOf(store, clock);
    database.exec("begin; insert into users values ('kept')");
    const read = session.read(READ);
    await waiting();
    pass();
    const message = expect.stringContaining('within a transaction');
    await expect(read).rejects.toMatchObject({ reason: 'timeout', outcome: 'undone', message });
    database.exec('commit');
    expect(numberOf(database, 'select count(*) from users')).toBe(1);
  });

  test('waits for another writer without blocking the process', async () => {
    const { file, database, store } = application();
    const other = application(file).database;
    database.exec('pragma busy_timeout = 20000');
    const { clock, waiting } = patientClock();
    const session = await ownerOf(store, clock);
    other.exec('begin immediate');
    const written = session.write(newRecord(LIFE, 'a'));
    await waiting();
    other.exec('commit');
    expect(await written).toBe(true);
  });

  test('reads no stale data while the application iterates over a query on the same connection', async () => {
    const { file, database, store } = application();
    const { clock, waiting } = patientClock();
    const session = await ownerOf(store, clock);
    const other = await sessionOf(application(file).store);
    const statement = database.prepare(
      'select a.shard from chartmesh_shard a, chartmesh_shard, chartmesh_shard, chartmesh_shard',
    );
    const iterate = fieldOf(statement, 'iterate');
    const rows: Iterator<unknown> = typeof iterate === 'function' && iterate.call(statement);
    rows.next();
    const record = newRecord(LIFE, 'a');
    await other.write(record);
    const read = session.read(READ);
    await Promise.race([waiting(), read]);
    while (!rows.next().done);
    expect((await read).tag).toBe(record.tag);
  });

  test('waits for an unfinished `update ... returning` of the application, and does not undo it', async () => {
    const { database, store } = application();
    const { clock, waiting } = patientClock();
    const session = await ownerOf(store, clock);
    database.exec('create table mails (sent); insert into mails values (0), (0), (0)');
    // `libsql` reads 100 rows ahead, which would finish a short statement.
    database.exec('insert into mails select 0 from mails a, mails b, mails c, mails d, mails e');
    const statement = database.prepare('update mails set sent = 1 returning sent');
    const iterate = fieldOf(statement, 'iterate');
    const rows: Iterator<unknown> = typeof iterate === 'function' && iterate.call(statement);
    rows.next();
    const written = session.write(newRecord(LIFE, 'a'));
    await waiting();
    while (!rows.next().done);
    expect(await written).toBe(true);
    expect(numberOf(database, 'select sum(sent) from mails')).toBe(246);
  });

  test('reports a full disk, and resumes when there is space', async () => {
    const { database, store } = application();
    const session = await ownerOf(store);
    database.exec('pragma max_page_count = 100');
    const record = newRecord(LIFE, 'a', { body: new Uint8Array(1_000_000) });
    const full = { reason: 'full', outcome: 'undone', retryable: true };
    await expect(session.write(record)).rejects.toMatchObject(full);
    database.exec('pragma max_page_count = 1000');
    expect(await session.write(record)).toBe(true);
  });

  test('refuses a database with `synchronous = off`', async () => {
    const { database, store } = application();
    database.exec('pragma synchronous = off');
    const hint = 'Run `pragma synchronous = normal` on the database.';
    await expect(sessionOf(store)).rejects.toMatchObject({ code: 'STORE_SETUP', hint });
  });

  test('fails with the cause once the application has closed the database', async () => {
    const database = open(newFile());
    const session = await ownerOf(sqliteStore(database));
    database.close();
    const closed = {
      reason: 'failed',
      outcome: 'undone',
      message: expect.stringContaining('not open'),
    };
    await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(closed);
    await expect(sessionOf(sqliteStore(database))).rejects.toMatchObject(closed);
  });
});
