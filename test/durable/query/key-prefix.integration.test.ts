import pg from 'pg';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  type EntityStore,
  entities,
  memoryStore,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { search } from '../../../src/durable/query/search-plan.ts';
import { POSTGRES_SCHEMA } from '../../../src/durable/store/postgres/schema.ts';
import { PostgresSearches } from '../../../src/durable/store/postgres/searches.ts';
import { SETTINGS } from '../../../src/durable/store/postgres/statement.ts';
import type { Conditions, Searches } from '../../../src/durable/store/search.ts';
import { Connection } from '../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile, ownerOf } from '../../support/sqlite.ts';
import { fill } from '../store/narrow-searches.ts';
import { kindWith } from './indexed-orders.ts';

/** In the order of their UTF-8 bytes. English puts `A-2` and `a_1` between `a-1` and `a-3`. */
const KEYS = ['A-2', 'a', 'a%', 'a-', 'a-1', 'a-10', 'a-3', 'a.', 'a_1', 'b'];
const EDGES = ['\ud7ff', '\ud7ffx', '\ue000', '\u{10ffff}', '\u{10ffff}x'];

async function expectPrefixes(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
  const sort = { size: { by: ({ context }: { context: { size: number } }) => context.size } };
  const orders = entities(cluster, kindWith(['size'], { sort }));
  await Promise.all([...KEYS, ...EDGES].map((key) => orders.create(key, { size: key.length })));
  await orders.get('a-3').ask({ type: 'pay' });
  const keys = async (query: object) => (await orders.list(query)).map(({ key }) => key);
  const cases: readonly (readonly [object, readonly string[]])[] = [
    [{ keyPrefix: 'a-' }, ['a-', 'a-1', 'a-10', 'a-3']],
    [{ keyPrefix: 'a%' }, ['a%']],
    [{ keyPrefix: 'a_' }, ['a_1']],
    [{ keyPrefix: 'c' }, []],
    [{ keyPrefix: '' }, [...KEYS, ...EDGES]],
    [{ keyPrefix: '\ud7ff' }, ['\ud7ff', '\ud7ffx']],
    [{ keyPrefix: '\u{10ffff}' }, ['\u{10ffff}', '\u{10ffff}x']],
    [{ keyPrefix: 'a-', in: 'paid' }, ['a-3']],
    [{ keyPrefix: 'a-', where: { size: 3 } }, ['a-1', 'a-3']],
  ];
  for (const [filter, expected] of cases) {
    expect(await keys(filter)).toEqual(expected);
    expect(await keys({ ...filter, descending: true })).toEqual(expected.toReversed());
    expect(await orders.count(filter)).toBe(expected.length);
  }
  const keyPrefix = 'a-';
  expect(await keys({ keyPrefix, after: 'a-', limit: 2 })).toEqual(['a-1', 'a-10']);
  expect(await keys({ keyPrefix, after: 'A', limit: 1 })).toEqual(['a-']);
  expect(await keys({ keyPrefix, after: 'a.' })).toEqual([]);
  expect(await keys({ keyPrefix, after: 'a-10', descending: true })).toEqual(['a-1', 'a-']);
  expect(await keys({ keyPrefix, after: 'b', descending: true, limit: 1 })).toEqual(['a-3']);
  expect(await keys({ keyPrefix, sort: 'size' })).toEqual(['a-', 'a-1', 'a-3', 'a-10']);
  await cluster.stop();
}

/** Finds and counts 100 of 40,000 orders, in the middle of the index. */
async function searchHundred(store: Pick<Searches, 'find'>): Promise<void> {
  const conditions: Conditions = {
    ...{ kind: 'orders', skippedStates: [], skippedSorts: [], fields: [] },
    ...{ status: null, before: null, keyPrefix: 'o1200' },
  };
  const host = { store, clock: systemClock };
  for (const descending of [false, true]) {
    const { keys } = await search(host, conditions, '', 1_000, { descending });
    expect([keys.length, keys[0]?.key]).toEqual([100, descending ? 'o120099' : 'o120000']);
  }
  const { totals } = await search(host, { ...conditions, isUngrouped: true }, '', null);
  expect(totals.reduce((sum, { count }) => sum + count, 0)).toBe(100);
}

test('a prefix selects the keys that begin with it', () => expectPrefixes(memoryStore()));

describe('a `keyPrefix` filter in SQLite', () => {
  test('selects the same keys as in the memory store', () =>
    expectPrefixes(sqliteStore(newFile())));

  test('bounds each scan of keys at both ends', async () => {
    const file = newFile();
    const session = await ownerOf(sqliteStore(file));
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(fill('shop', 'text'));
    const all = vi.spyOn(Connection.prototype, 'all');
    onTestFinished(() => all.mockRestore());
    await searchHundred(session);
    const statements = all.mock.calls.splice(0).filter(([text]) => text.includes(':p0'));
    const planner = Connection.share(database);
    const reads = statements
      .flatMap(([text, values]) =>
        planner.all<{ detail: string }>(`explain query plan ${text}`, values),
      )
      .map(({ detail }) => detail.replace(/^SEARCH e USING (COVERING )?INDEX /, 'index '))
      .filter((step) => /^(index|SCAN e|SEARCH)/.test(step));
    expect([...new Set(reads)].sort()).toEqual([
      // A count subtracts the tombstones of deleted entities.
      'index chartmesh_entity_state (cluster=? AND kind=? AND state=?)',
      'index sqlite_autoindex_chartmesh_entity_1 (cluster=? AND kind=? AND key>? AND key<?)',
    ]);
  });
});

describePostgres('a `keyPrefix` filter in a PostgreSQL database with an English collation', () => {
  test('selects the same keys as in the memory store, and reads only their rows', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const admin = new pg.Client(server.options);
    await admin.connect();
    await admin.query(
      `create database english template template0 locale_provider icu icu_locale 'en-US'`,
    );
    await admin.end();
    const pool = new pg.Pool({ ...server.options, database: 'english' });
    onTestFinished(() => pool.end());
    expect((await pool.query(`select 'a-1' < 'A-2' as less`)).rows).toEqual([{ less: true }]);
    await expectPrefixes(postgresStore(pool));

    const client = await pool.connect();
    onTestFinished(() => client.release(true));
    await client.query(POSTGRES_SCHEMA);
    await client.query(fill('many', 'jsonb'));
    await client.query('analyze chartmesh_entity');
    await client.query('begin');
    await client.query(SETTINGS, ['60000', null]);
    const entriesRead = async () => {
      const { rows } = await client.query(`
        select sum(pg_stat_get_xact_tuples_returned(oid)) as read from pg_class
        where relname like 'chartmesh_entity%'`);
      return Number(rows[0].read);
    };
    const before = await entriesRead();
    const asText = { getTypeParser: () => String };
    const run = async (text: string, values: readonly unknown[]) =>
      (await client.query({ text, values: [...values], rowMode: 'array', types: asText })).rows;
    await searchHundred(new PostgresSearches('many', run));
    // Each of the three searches reads its range twice: once to find where it ends, and once for
    // its result.
    const read = (await entriesRead()) - before;
    expect(read).toBeGreaterThanOrEqual(600);
    expect(read).toBeLessThan(700);
  });
});
