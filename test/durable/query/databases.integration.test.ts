/** Lists on real databases that a release of format 1 has created, from a node and from a guest. */
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import {
  check,
  defineKind,
  type EntityStore,
  entities,
  migrateAll,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { Connection } from '../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { createGuest } from '../../../src/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { orderMachine, PLACED } from '../store/format-1/order.ts';
import { sampleOf } from '../store/format-1/sample.ts';

const { key, shard, state, since, body } = JSON.parse(
  readFileSync(new URL('../store/format-1/entity.json', import.meta.url), 'utf8'),
);

/** The tables of format 1 with one entity, which is not due and so keeps its format. */
function oldTables(store: 'postgres' | 'sqlite'): string {
  const hex = Buffer.from(body, 'base64').toString('hex');
  return `${sampleOf(store).split(/^insert into chartmesh_life/m)[0]}
    insert into chartmesh_entity (cluster, kind, key, shard, state, since, version, tag, body)
    values ('default', 'orders', '${key}', ${shard}, '${state}', ${since}, 1, 1,
      ${store === 'postgres' ? `'\\x${hex}'` : `x'${hex}'`})`;
}

const kind = defineKind({
  name: 'orders',
  machine: orderMachine(() => new Promise(() => {})),
  index: { year: ({ context }) => context.placed?.getUTCFullYear() ?? null },
  sort: { placed: { by: ({ context }) => (context.placed ? 1 : null), within: 'year' } },
  handOverMs: 100,
});

interface Sql {
  run(text: string): unknown;
  rows(text: string): unknown;
}

/** The stored form of an index, which later releases must read. */
const STORED = `
select field, value, (select fields ->> field from chartmesh_entity where key = 'o-17') as own
from chartmesh_field where key = 'o-17'
union all
select distinct field, value, null from chartmesh_field where field = '' order by 1, 2`;

async function expectLists(store: EntityStore, { run, rows }: Sql): Promise<void> {
  expect(await check(kind, { store })).toMatchObject({ total: 1, outdated: 1 });
  const node = await LocalNode.start({ nodeName: 'shop', store });
  const served = entities(node.cluster, kind);
  await served.create('o-18');
  const guest = await createGuest({ seeds: node.id });
  onTestFinished(() => guest.stop());
  const orders = entities<typeof kind>(guest, { name: 'orders' });

  expect(await orders.list({ in: 'placed.money', status: 'active' })).toMatchObject([
    { key: 'o-17', context: { placed: PLACED }, since: new Date(since), revision: 0 },
  ]);
  expect([await orders.count(), await orders.count({ status: 'done' })]).toEqual([2, 0]);
  const of2026 = { where: { year: 2026 } };
  await expect(orders.list(of2026)).rejects.toMatchObject({ reason: 'outdated' });

  expect(await migrateAll(kind, { store })).toMatchObject({ ok: true, outdated: 1, migrated: 1 });
  expect(await check(kind, { store })).toMatchObject({ total: 2, outdated: 0 });
  expect(await orders.list(of2026)).toMatchObject([{ key: 'o-17' }]);
  expect(await orders.list({ ...of2026, sort: 'placed', descending: true })).toMatchObject([
    { key: 'o-17', cursor: 'placed~bff0000000000000:o-17' },
  ]);
  expect(await rows(STORED)).toEqual([
    { field: '', value: '*', own: null },
    { field: '', value: '1:year,placed/year', own: null },
    { field: 'placed/year', value: '2026 bff0000000000000', own: '2026 bff0000000000000' },
    { field: 'year', value: '2026', own: '2026' },
  ]);
  await served.forget('o-17');
  expect([await orders.count(of2026), await orders.count()]).toEqual([0, 1]);

  await run('update chartmesh_entity set fields = null');
  await run(blockOf('docs/reference/kinds.md', 'delete from chartmesh_field'));
  await expect(orders.count(of2026)).rejects.toMatchObject({ reason: 'outdated' });
}

describe('with SQLite', () => {
  test('lists find an entity of format 1, and a filter by index fails as outdated until `migrateAll` has run', async () => {
    const file = newFile();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(`pragma busy_timeout = 5000; ${oldTables('sqlite')}`);
    await expectLists(sqliteStore(file), {
      run: (text) => database.exec(text),
      rows: (text) => Connection.share(database).all(text),
    });
  });
});

describePostgres('with PostgreSQL', () => {
  test('lists find an entity of format 1, and a filter by index fails as outdated until `migrateAll` has run', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    await pool.query(oldTables('postgres'));
    await expectLists(postgresStore(pool), {
      run: (text) => pool.query(text),
      rows: async (text) => (await pool.query(text)).rows,
    });
  });
});
