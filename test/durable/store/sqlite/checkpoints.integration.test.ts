/** On a version of SQLite with the WAL-reset bug, no commit resets the log during a checkpoint. */
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sqliteStore } from '../../../../src/durable/index.ts';
import { Checkpoints, hasWalResetBug } from '../../../../src/durable/store/sqlite/checkpoints.ts';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { LIFE, newFile, ownerOf } from '../../../support/sqlite.ts';
import { newRecord } from '../contract.ts';

const Database = createRequire(import.meta.url)('libsql');
const MB = 2 ** 20;

/** Opens the file with `libsql`, whose SQLite has the bug. */
function open(file: string, isShared = false): Connection {
  const first = Connection.share(new Database(file));
  const connection = isShared ? first : first.second();
  onTestFinished(() => connection.close());
  connection.exec(`pragma journal_mode = wal; pragma synchronous = off;
    create table if not exists filler (bytes)`);
  return connection;
}

const fill = (connection: Connection, megabytes: number) =>
  connection.exec(`insert into filler values (zeroblob(${megabytes * MB}))`);

/** Only a checkpoint makes the database file grow. */
const megabytesOf = (file: string) => Math.floor(statSync(file).size / MB);

test('the versions before 3.51.3 have the bug, except those with the backport', () => {
  const affected = ['3.9.2', '3.44.5', '3.45.1', '3.49.9', '3.50.6', '3.51.2'];
  const fixed = ['3.44.6', '3.50.7', '3.51.3', '3.51.10', '3.52.0', '3.100.0', '4.0.0'];
  expect([...affected, ...fixed].filter(hasWalResetBug)).toEqual(affected);
});

test.each([
  ['runIfDue', 5, ['appended'], 5],
  ['runIfDue', 33, ['appended', 'blocked'], 34],
  ['close', 5, ['appended', 'blocked'], 6],
] as const)(
  'as `%s` starts each pass over a log of %i MB, a commit that would reset the log is %j',
  (method, megabytes, expected, copied) => {
    const file = newFile();
    const [own, other] = [open(file), open(file)];
    const checkpoints = new Checkpoints(own);
    new Checkpoints(other);
    fill(own, megabytes);
    const outcomes: string[] = [];
    vi.spyOn(own, 'pragma').mockImplementation((name) => {
      if (!name.startsWith('wal_checkpoint')) return 0;
      other.exec('pragma busy_timeout = 0');
      other.pragma('wal_checkpoint(passive)');
      outcomes.push('blocked');
      fill(other, 1);
      outcomes[outcomes.length - 1] = megabytesOf(`${file}-wal`) > megabytes ? 'appended' : 'reset';
      return 0;
    });
    checkpoints[method]();
    expect([outcomes, megabytesOf(file)]).toEqual([expected, copied]);
    if (method !== 'close') checkpoints.close();
  },
);

test('a checkpoint is due after 4 MB, and the next commit shrinks the log', () => {
  const file = newFile();
  const connection = open(file);
  const checkpoints = new Checkpoints(connection);
  const sizes = [3, 3, 1, 1].map((megabytes) => {
    fill(connection, megabytes);
    checkpoints.runIfDue();
    return [megabytesOf(file), megabytesOf(`${file}-wal`)];
  });
  expect(sizes.join(' ')).toBe('0,3 6,6 6,4 6,4');
  checkpoints.close();
});

test('an application that has turned automatic checkpoints off gets none', () => {
  const file = newFile();
  const connection = open(file, true);
  connection.exec('pragma wal_autocheckpoint = 0');
  const checkpoints = new Checkpoints(connection);
  fill(connection, 5);
  checkpoints.runIfDue();
  expect([megabytesOf(file), connection.pragma('wal_autocheckpoint')]).toEqual([0, 0]);
  checkpoints.close();
});

test('the writes of a store keep the log bounded, and postpone the checkpoints of a shared database', async () => {
  const file = newFile();
  const database = new Database(file);
  const session = await ownerOf(sqliteStore(database));
  for (let at = 0; at < 12; at += 1) {
    const record = { ...newRecord(LIFE, `o-${at}`), body: new Uint8Array(MB) };
    expect(await session.write(record)).toBe(true);
    expect(megabytesOf(`${file}-wal`)).toBeLessThanOrEqual(5);
  }
  expect(Connection.share(database).pragma('wal_autocheckpoint')).toBeGreaterThan(25_000);
});

test('the transaction of a feed causes no automatic checkpoint, and keeps the log bounded', async () => {
  const file = newFile();
  const session = await ownerOf(sqliteStore(new Database(file)));
  const feed = await session.beginFeed('audit', 1_000);
  expect((await feed.query('pragma wal_autocheckpoint', [])).rows).toEqual([
    { wal_autocheckpoint: 0 },
  ]);
  await feed.query(`create table filler as select zeroblob(${5 * MB})`, []);
  await feed.commit();
  expect(megabytesOf(file)).toBe(5);
});
