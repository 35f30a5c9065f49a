import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { newFile, sessionOf } from '../../../support/sqlite.ts';
import { newMessage, newRecord } from '../contract.ts';
import { expectSample, sampleOf } from '../format-1/sample.ts';

/** Owns shard 0 in the samples. */
const OLD_LIFE = 9_007_199_254_740_991;
const NEW_LIFE = 8;
const O_17 = { kind: 'orders', key: 'o-17', shard: 0, life: OLD_LIFE, was: null };
const FORMAT_2 = new URL('../format-2/sqlite.sql', import.meta.url);

/** A file with that content, and the connection that has written it. */
async function fileWith(script: string) {
  const file = newFile();
  const database = openDatabase(file);
  onTestFinished(() => void database.close());
  database.exec(`pragma journal_mode = wal; ${script}`);
  return { store: sqliteStore(file), database };
}

describe('a SQLite file of format 1', () => {
  test('is read as it is', async () => {
    const session = await sessionOf((await fileWith(sampleOf('sqlite'))).store);
    await expectSample(session);
    expect(await session.read(O_17)).toMatchObject({
      isMarked: false,
      columns: { state: 'open', status: null, born: null, revision: null, attempts: 0 },
    });
    expect(await session.due([O_17], 2e12, 9)).toMatchObject([{ key: 'o-17' }]);
  });

  test('still serves processes of format 1, which can also start', async () => {
    const { store, database } = await fileWith(sampleOf('sqlite'));
    const write = database.prepare("update chartmesh_entity set tag = :tag where key = 'o-17'");
    write.run({ tag: 50 });
    const session = await sessionOf(store);
    expect(Number(write.run({ tag: 51 }).changes)).toBe(1);
    expect((await session.read(O_17)).tag).toBe(51);
    database.exec(sampleOf('sqlite').split('insert into chartmesh_life')[0] ?? '');
    expect(database.prepare('select * from chartmesh_format').all({})).toEqual([{ format: 1 }]);
  });

  test('does not let a process of format 1 take a shard that a newer node has marked', async () => {
    const { store, database } = await fileWith(sampleOf('sqlite'));
    const hand = database.prepare(
      'update chartmesh_shard set life = :life, epoch = epoch + 1 where shard = :shard',
    );
    const handAsOld = (shard: number, life: number) => Number(hand.run({ shard, life }).changes);
    const session = await sessionOf(store);
    await session.join(NEW_LIFE, 'new', [{ kind: 'orders', version: 3 }], 3);
    await session.claim(NEW_LIFE, [{ kind: 'orders', shard: 2, epoch: 0 }]);
    expect(handAsOld(0, NEW_LIFE)).toBe(1);
    expect(await session.read({ ...O_17, life: NEW_LIFE })).toMatchObject({
      isMine: true,
      isMarked: false,
    });
    await session.mark(NEW_LIFE);
    expect([0, 1, 2].map((shard) => handAsOld(shard, OLD_LIFE))).toEqual([0, 1, 0]);
    expect(await session.shards()).toMatchObject([
      { shard: 0, life: NEW_LIFE, epoch: 8, isMarked: true },
      { shard: 1, life: OLD_LIFE, epoch: 3, isMarked: false },
      { shard: 2, life: NEW_LIFE, epoch: 1, isMarked: true },
    ]);
  });
});

describe('a SQLite file of format 2', () => {
  test('is read as it is', async () => {
    const { store } = await fileWith(readFileSync(FORMAT_2, 'utf8'));
    const session = await sessionOf(store);
    expect(session.id).toBe('00112233445566778899aabbccddeeff');
    expect(await session.read({ ...O_17, inbox: 9 })).toMatchObject({
      isMine: true,
      isMarked: true,
      columns: { status: 'active', born: 77, revision: 5, attempts: 1 },
      inbox: [{ id: 3, once: 'message 1', event: '{"type":"pay"}' }],
    });
    expect(await session.deadLetters('orders', 9)).toMatchObject([{ id: 9, reason: 'threw' }]);
    const batch = await session.pack('invoices', null, 1);
    expect(batch).toMatchObject({ number: 12, rows: [{ key: 'i-1', body: Buffer.of(1, 2) }] });
    const sent = [newMessage('o-18', 'm')];
    await session.write(newRecord(OLD_LIFE, 'o-18', { shard: 0, sent }));
    expect((await session.read({ ...O_17, key: 'o-18', inbox: 9 })).inbox[0]?.id).toBe(10);
  });

  test('gets the table of nodes if it lacks it, unless opened with `mustExist`', async () => {
    const { store } = await fileWith(`${readFileSync(FORMAT_2, 'utf8')} drop table chartmesh_node`);
    await expect(store.open('shop', systemClock, { mustExist: true })).rejects.toThrow(
      'it has no table chartmesh_node',
    );
    expect(await (await sessionOf(store)).nodes()).toEqual([]);
  });

  // The tables of a released format must never change.
  test('has the tables of this release', async () => {
    const sample = await fileWith(readFileSync(FORMAT_2, 'utf8'));
    const fresh = await fileWith('');
    await sessionOf(fresh.store);
    const [made, expected] = [fresh, sample].map(({ database }) =>
      database.prepare('select name, sql from sqlite_schema order by name').all({}),
    );
    expect(made).toEqual(expected);
  });
});
