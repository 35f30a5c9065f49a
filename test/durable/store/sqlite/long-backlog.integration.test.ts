import { describe, expect, test, vi } from 'vitest';
import { sqliteStore } from '../../../../src/durable/index.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { DUE, PEEK } from '../../../../src/durable/store/sqlite/sql.ts';
import { LIFE, newFile, sessionOf } from '../../../support/sqlite.ts';
import { upTo } from '../../entities/entity-nodes.ts';
import { newRecord } from '../contract.ts';

describe('a page of due entities on SQLite', () => {
  test.each([
    ['spread evenly', (due: number) => due % 20],
    ['in the last shard', (due: number) => 19 - Math.floor(due / 50)],
  ])('reads at most six times its rows if the oldest are %s', async (_, shardAt) => {
    const database = openDatabase(newFile());
    const prepare = database.prepare.bind(database);
    let reads: readonly { readonly value: unknown }[] = [];
    database.prepare = (text) => {
      const statement = prepare(text);
      if (text === DUE) reads = vi.spyOn(statement, 'all').mock.results;
      return statement;
    };
    const session = await sessionOf(sqliteStore(database));
    await session.join(LIFE, 'n1', [{ kind: 'jobs', version: 1 }], 20);
    const shards = await session.claim(LIFE, await session.shards());
    const write = (due: number) =>
      session.write(newRecord(LIFE, `k${due}`, { kind: 'jobs', shard: shardAt(due), due }));
    await Promise.all(upTo(1_000).map(write));
    const page = await session.due(shards, 1_000, 40);
    await session.close();
    database.close();
    expect(page.map(({ due }) => due)).toEqual(upTo(40));
    const rows = reads.flatMap(({ value }) => value).length;
    expect(rows).toBeGreaterThanOrEqual(40);
    expect(rows).toBeLessThanOrEqual(240);
  });
});

test('a peek into the inbox on SQLite seeks each range by id, and sorts nothing', async () => {
  const database = openDatabase(newFile());
  await (await sessionOf(sqliteStore(database))).close();
  const values = { cluster: 'shop', kind: 'jobs', shards: '[1]', ranges: '[[1,9]]', limit: 9 };
  const plan = JSON.stringify(database.prepare(`explain query plan ${PEEK}`).all(values));
  database.close();
  expect(plan).toContain('SEARCH i USING INTEGER PRIMARY KEY (rowid>? AND rowid<?)');
  expect(plan).not.toContain('TEMP B-TREE');
});
