/** What operators and lists read in real databases that have mostly finished entities. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { ls } from '../../../src/cli/inspect/ls.ts';
import { Printer } from '../../../src/cli/terminal/printer.ts';
import { consoleHandler } from '../../../src/console/index.ts';
import {
  check,
  defineKind,
  type EntityStore,
  entities,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { usePostgres } from '../store/postgres/lab.ts';

const FINISHED = 40_000;
const PATIENT = { timeoutMs: 60_000 };

const machine = createMachine({
  id: 'order',
  initial: 'open',
  states: { open: { on: { pay: 'paid' } }, paid: { type: 'final' } },
});
const first = defineKind({ name: 'orders', machine, index: { shop: () => 1 } });
const second = defineKind({ name: 'orders', machine, version: 2, migrate: { 1: (old) => old } });

/** Copies the finished order, with keys before those of the open ones. */
const COPY = `
with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < ${FINISHED})
insert into chartmesh_entity
  (cluster, kind, key, shard, state, since, version, tag, body, status, fields)
select cluster, kind, 'a' || n, shard, state, n, version, n, body, status, fields
from numbers cross join (select * from chartmesh_entity where key = 'paid') e;
insert into chartmesh_field
select cluster, kind, 'shop', '1', key from chartmesh_entity where key like 'a%'`;

async function fill(store: EntityStore, run: (text: string) => unknown): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
  const orders = entities(cluster, first);
  await Promise.all(['x', 'y', 'paid', 'gone'].map((key) => orders.create(key)));
  await orders.get('paid').ask({ type: 'pay' });
  await orders.forget('gone');
  await cluster.stop();
  await run(COPY);
}

/** Runs `work` on a new node of the kind. */
async function served(
  store: EntityStore,
  kind: typeof first | typeof second,
  work: (cluster: LocalNode['cluster']) => Promise<void>,
): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
  await entities(cluster, kind).started;
  await work(cluster).finally(() => cluster.stop());
}

async function expectOverview(cluster: LocalNode['cluster']): Promise<void> {
  const printed = async (isJson: boolean) => {
    const lines: string[] = [];
    const printer = new Printer({ write: (text) => lines.push(text) }, isJson);
    const call = { guest: cluster, target: '', options: PATIENT, printer, note() {}, warn() {} };
    await ls.run(Object(call));
    return lines.filter((line) => line.includes('entity:orders')).sort();
  };
  expect((await printed(true)).map((line) => JSON.parse(line))).toMatchObject([
    { state: 'order.open', count: 2 },
    { state: 'order.paid', count: 10_000, isCapped: true },
  ]);
  expect((await printed(false)).join('')).toMatch(/open +2 .*paid +10000\+ /s);
}

async function expectActive(cluster: LocalNode['cluster']): Promise<void> {
  const orders = entities<typeof first>(cluster, { name: 'orders' });
  const filter = { status: 'active' } as const;
  expect(await orders.list(filter, PATIENT)).toMatchObject([{ key: 'x' }, { key: 'y' }]);
  expect(await orders.count(filter, PATIENT)).toBe(2);
  const reader = new InventoryReader(cluster);
  const halted = { machine: 'entity:orders', state: 'paid', isHalted: true };
  expect((await reader.list(halted, PATIENT)).rows).toEqual([]);
}

async function expectOpenByAge(cluster: LocalNode['cluster']): Promise<void> {
  const query = { machine: 'entity:orders', state: 'open' };
  const { rows, next } = await new InventoryReader(cluster).list(query, PATIENT);
  expect([rows.map(({ key }) => key).sort(), next]).toEqual([['x', 'y'], null]);
}

async function expectCounts(cluster: LocalNode['cluster']): Promise<void> {
  const orders = entities<typeof first>(cluster, { name: 'orders' });
  expect(await orders.count({}, PATIENT)).toBe(FINISHED + 3);
  expect(await orders.count({ where: { shop: 1 } }, PATIENT)).toBe(FINISHED + 3);
}

async function expectNoneOld(cluster: LocalNode['cluster']): Promise<void> {
  const oldVersions = async () => {
    const { machines } = await new InventoryReader(cluster).counts(PATIENT);
    return machines.find((each) => each.machine === 'entity:orders')?.trouble?.oldVersions;
  };
  await expect.poll(oldVersions, { interval: 1_000 }).toBe(0);
}

async function expectCheck(store: EntityStore): Promise<void> {
  const report = await check(second, { store, skipFinished: true });
  expect(report).toMatchObject({ ok: true, total: 2, outdated: 2 });
}

describePostgres('with 40,000 finished orders in PostgreSQL', () => {
  const lab = usePostgres();

  test('overviews, lists and checks read only a small part of the finished rows', async () => {
    const database = await lab.database();
    const store = postgresStore(lab.pool(database));
    await fill(store, (text) => lab.sql(database, text));
    await lab.sql(database, 'vacuum analyze');
    const others = `select count(*) from pg_stat_activity
      where datname = '${database.database}' and backend_type = 'client backend'`;
    // A server process has reported its statistics once it has ended.
    const ended = () => expect.poll(() => lab.sql({}, others)).toEqual([['0']]);
    const rowsReadBy = async (work: () => Promise<void>) => {
      await ended();
      await lab.sql(database, 'select pg_stat_reset()');
      await work();
      await ended();
      const [[rows] = []] = await lab.sql(
        database,
        `select seq_tup_read + (select sum(idx_tup_read) from pg_stat_user_indexes i
          where i.relid = t.relid) from pg_stat_user_tables t where relname = 'chartmesh_entity'`,
      );
      return Number(rows);
    };
    // `ls` runs twice.
    expect(await rowsReadBy(() => served(store, first, expectOverview))).toBeLessThan(21_000);
    expect(await rowsReadBy(() => served(store, first, expectActive))).toBeLessThan(200);
    // One page of a scan finds that version 1 has records.
    expect(await rowsReadBy(() => served(store, second, expectActive))).toBeLessThan(2_200);
    expect(await rowsReadBy(() => served(store, second, expectOpenByAge))).toBeLessThan(2_200);
    expect(await rowsReadBy(() => expectCheck(store))).toBeLessThan(200);
    await served(store, first, expectCounts);

    // Version 1 is still listed, but has no record. Only the first node has to find that out.
    await lab.sql(database, 'update chartmesh_entity set version = 2');
    await lab.sql(database, 'vacuum analyze');
    await served(store, second, async (cluster) => {
      await expectNoneOld(cluster);
      // The node reports the count before it has removed the version from the list.
      const listed = `select value from chartmesh_field where field = '' and value like '1:%'`;
      await expect.poll(() => lab.sql(database, listed)).toEqual([]);
    });
    expect(await rowsReadBy(() => served(store, second, expectNoneOld))).toBeLessThan(FINISHED);
  });
});

describe('with 40,000 finished orders in SQLite', () => {
  test('overviews cap the count of finished entities, while lists, counts and checks are exact', async () => {
    const file = newFile();
    const store = sqliteStore(file);
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    await fill(store, (text) => database.exec(text));
    await served(store, first, async (cluster) => {
      for (const each of [expectOverview, expectActive, expectCounts]) await each(cluster);
      const ops = consoleHandler(cluster, {
        basePath: '/ops',
        user: () => ({ id: 'ann', may: [] }),
      });
      const overview = async () =>
        (await ops(new Request('http://localhost/ops/api/overview'))).json();
      await expect.poll(overview).toMatchObject({
        frame: { machines: [{ count: 10_002, isCapped: true }] },
        view: { machines: [{ states: [{ count: 2 }, { count: 10_000, isCapped: true }] }] },
      });
    });
    await served(store, second, expectOpenByAge);
    await expectCheck(store);

    // Creates more tombstones than a count can subtract, and more entities in an active state than
    // the cap.
    database.exec(`
      update chartmesh_entity set state = 'forgotten', body = null, since = ${Date.now()}
      where since <= 2000;
      update chartmesh_entity set state = 'open', status = 'active' where since <= 14000`);
    await served(store, first, async (cluster) => {
      expect(await entities(cluster, first).count({}, PATIENT)).toBe(FINISHED + 3 - 2_000);
      const { machines } = await new InventoryReader(cluster).counts(PATIENT);
      const { states } = machines.find((each) => each.machine === 'entity:orders') ?? {};
      expect(states?.['order.open']).toMatchObject({ count: 12_002 });
      expect(states?.['order.open']).not.toHaveProperty('isCapped');
    });
  });
});
