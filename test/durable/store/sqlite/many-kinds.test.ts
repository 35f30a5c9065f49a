import { describe, expect, test, vi } from 'vitest';
import { sqliteStore } from '../../../../src/durable/index.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { LIFE, newFile, sessionOf } from '../../../support/sqlite.ts';

/** The statements with which a node joins, claims and polls three kinds. */
async function statementsWith(shards: number): Promise<number> {
  const database = openDatabase(newFile());
  const prepare = database.prepare.bind(database);
  const calls: unknown[][] = [];
  database.prepare = (text) => {
    const statement = prepare(text);
    calls.push(vi.spyOn(statement, 'all').mock.calls, vi.spyOn(statement, 'run').mock.calls);
    return statement;
  };
  const session = await sessionOf(sqliteStore(database));
  await session.join(
    LIFE,
    'n1',
    ['a', 'b', 'c'].map((kind) => ({ kind, version: 1 })),
    shards,
  );
  const claimed = await session.claim(LIFE, await session.shards());
  expect(claimed).toHaveLength(3 * shards);
  expect(await session.due(claimed, 1_000, 10)).toEqual([]);
  await session.close();
  database.close();
  return calls.flat().length;
}

describe('SQLite with several kinds', () => {
  test('runs the same number of statements for 256 shards as for one', async () => {
    const few = await statementsWith(1);
    expect(few).toBeGreaterThan(9);
    expect(await statementsWith(256)).toBe(few);
  });
});
