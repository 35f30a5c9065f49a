/** What PostgreSQL and SQLite read for a sorted or descending page among a million entities. */
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { sortable } from '../../../../src/durable/entity/kind/sorted-fields.ts';
import { defineKind, definitionOf } from '../../../../src/durable/kind.ts';
import { checkFilter } from '../../../../src/durable/query/filter.ts';
import { orderOf } from '../../../../src/durable/query/order.ts';
import { POSTGRES_SCHEMA } from '../../../../src/durable/store/postgres/schema.ts';
import { PostgresSearches } from '../../../../src/durable/store/postgres/searches.ts';
import { SETTINGS } from '../../../../src/durable/store/postgres/statement.ts';
import type { Searches } from '../../../../src/durable/store/search.ts';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';
import { newFile, ownerOf } from '../../../support/sqlite.ts';

const FILL_MS = 600_000;
const LIMIT = 50;

/** The keys are o1000000 to o1999999. The first half has the total 2, and the second half has 1. */
const FILL = `
with recursive numbers (n) as (select 1000000 union all select n + 1 from numbers where n < 1999999)
insert into chartmesh_entity (cluster, kind, key, shard, state, since, version, tag, body, status)
select 'shop', 'orders', 'o' || n, 3, 'open', n, 1, n, 'x', 'active' from numbers;
insert into chartmesh_field
select cluster, kind, 'total/',
  case when since < 1500000 then '${sortable(2)}' else '${sortable(1)}' end, key
from chartmesh_entity`;

const kind = definitionOf(
  defineKind({ name: 'orders', machine: createMachine({}), sort: { total: { by: () => 1 } } }),
);
const middle = `${sortable(2)}:o1250000`;

/** Each query with its first key. A cursor among 500,000 equal values must not read the others. */
const SORTED = [
  [{ sort: 'total' }, 'o1500000'],
  [{ sort: 'total', descending: true }, 'o1499999'],
  [{ sort: 'total', from: 2, status: 'active' }, 'o1000000'],
  [{ sort: 'total', below: 2, descending: true }, 'o1999999'],
  [{ sort: 'total', after: middle }, 'o1250001'],
  [{ sort: 'total', after: middle, descending: true }, 'o1249999'],
] as const;
const BY_KEY = [
  [{ descending: true }, 'o1999999'],
  [{ descending: true, after: 'o1250000' }, 'o1249999'],
] as const;

async function expectPage(store: Pick<Searches, 'find'>, query: object, first: string) {
  const filter = checkFilter('list', query);
  const all = { kind: 'orders', skippedStates: [], skippedSorts: [], fields: [], before: null };
  const conditions = { ...all, status: filter.status };
  const host = { store, clock: systemClock };
  const found = await orderOf(kind, filter).find(host, conditions, filter.after, LIMIT);
  expect([found.length, found[0]?.key]).toEqual([LIMIT, first]);
}

describePostgres('a sorted list in PostgreSQL', () => {
  let server: PostgresServer;
  let client: pg.Client;

  beforeAll(async () => {
    server = await PostgresServer.start();
    client = new pg.Client(server.options);
    await client.connect();
    await client.query(POSTGRES_SCHEMA);
    await client.query(`${FILL}; analyze`);
    await client.query('begin');
    await client.query(SETTINGS, ['60000', null]);
  }, FILL_MS);
  afterAll(async () => {
    await client.end();
    await server.stop();
  });

  test.each([...SORTED, ...BY_KEY])('reads only a page of indexes for %j', async (query, first) => {
    const run = async (text: string, values: readonly unknown[]) =>
      (await client.query({ text, values: [...values], rowMode: 'array' })).rows;
    const plans: string[] = [];
    const searches = new PostgresSearches('shop', async (text, values) => {
      plans.push((await run(`explain (analyze, buffers) ${text}`, values)).join('\n'));
      return run(text, values);
    });
    await expectPage(searches, query, first);
    for (const plan of plans) {
      expect(plan).toMatch(/Index (Only )?Scan (Backward )?using chartmesh_(field|entity)_pkey/);
      expect(plan).not.toMatch(/Seq Scan|Sort|Bitmap/);
      // The first `Buffers` line of the plan has the total. The tables and their indexes have over
      // 30,000 pages.
      const [, hit = 0, read = 0] =
        /Buffers: shared(?: hit=(\d+))?(?: read=(\d+))?/.exec(plan) ?? [];
      expect(Number(hit) + Number(read), plan).toSatisfy((pages) => pages > 0 && pages < 400);
    }
  });
});

describe('the SQLite store', () => {
  test('reads sorted pages by seeking in the primary keys, and sorts nothing', {
    timeout: FILL_MS,
  }, async () => {
    const file = newFile();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    await (await sqliteStore(file).open('shop', systemClock)).close();
    database.exec(FILL);
    const session = await ownerOf(sqliteStore(file));
    const all = vi.spyOn(Connection.prototype, 'all');
    onTestFinished(() => all.mockRestore());
    for (const [query, first] of [...SORTED, ...BY_KEY]) await expectPage(session, query, first);

    const planner = Connection.share(database);
    const steps = all.mock.calls
      .splice(0)
      .filter(([text]) => text.includes(':p0'))
      .flatMap(([text, values]) =>
        planner.all<{ detail: string }>(`explain query plan ${text}`, values),
      )
      .map(({ detail }) => detail.replace(/ USING (COVERING )?(INDEX )?/, ' '))
      .filter((step) => !step.includes('SUBQUERY'));
    const BY_VALUE = 'SEARCH f PRIMARY KEY (cluster=? AND kind=? AND field=? AND';
    const OF_KIND = 'SEARCH e sqlite_autoindex_chartmesh_entity_1 (cluster=? AND kind=?';
    expect([...new Set(steps)].sort()).toEqual([
      `${OF_KIND} AND key<?)`,
      `${OF_KIND} AND key=?)`,
      `${OF_KIND} AND key>? AND key<?)`,
      `${OF_KIND} AND key>?)`,
      `${OF_KIND})`,
      `${BY_VALUE} (value,key)>(?,?) AND value<?)`,
      `${BY_VALUE} value>? AND (value,key)<(?,?))`,
    ]);
  });
});
