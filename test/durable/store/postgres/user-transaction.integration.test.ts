/** Posts in a transaction of the application, on PostgreSQL. */
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable, text } from 'drizzle-orm/pg-core';
import { CompiledQuery, Kysely, PostgresDialect } from 'kysely';
import type pg from 'pg';
import { describe, expect, test, vi } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import {
  entities,
  fromDrizzle,
  fromKysely,
  postgresStore,
  type Transaction,
} from '../../../../src/durable/index.ts';
import { createGuest } from '../../../../src/index.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { serveOrders } from '../../entities/recipes.ts';
import { expectPostsOfFeed, nodeOf, serveTabs, type tabKind } from '../../entities/tabs.ts';
import { usePostgres } from './lab.ts';

const add = (n: number) => ({ type: 'add', n }) as const;
const ANN = { guest: 'ann' };

describePostgres("a post in the application's PostgreSQL transaction", () => {
  const lab = usePostgres();

  async function begun(options: pg.ClientConfig, begin = 'begin') {
    const client = await lab.client(options);
    await client.query(begin);
    return client;
  }

  async function start(options: { schema?: string } = {}) {
    const database = await lab.database();
    const store = postgresStore(lab.pool(database), options);
    const node = await serveTabs(store);
    lab.atEnd(() => node.cluster.stop());
    await node.tabs.create('a', ANN);
    return { ...node, store, database, tab: node.tabs.get('a'), tx: await begun(database) };
  }

  test('is invisible before the commit, gone after a rollback, and holds up no ask', async () => {
    const { tab, tx, items } = await start();
    await tab.post(add(1), { tx, once: 'x' });
    await tab.ask(add(2));
    await tx.query('rollback; begin');
    await tab.post(add(3), { tx, once: 'x', by: 'bank' });
    await tab.ask(add(4));
    expect(await items('a')).toEqual([2, 4]);
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([2, 4, 3]);
    expect((await tab.history()).at(-1)?.by).toBe('bank');
  });

  test('is delivered when it commits long after later posts have run', async () => {
    const { tab, tx, items } = await start();
    await tab.post(add(1), { tx });
    await tab.post(add(2));
    await expect.poll(() => items('a')).toEqual([2]);
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([2, 1]);
  });

  test('runs after those that other connections have committed before it', async () => {
    const { tx, database, store, cluster } = await start();
    const other = await begun(database);
    // The posts wait for the next node, so that their ids alone decide the order.
    await cluster.stop();
    const post = `insert into chartmesh_inbox (cluster, kind, key, event) values ('default', 'tabs', 'a', $1)`;
    for (const [n, client] of [tx, other, tx, other].entries()) {
      await client.query(post, [add(n)]);
      await client.query('commit; begin');
    }
    const next = await serveTabs(store);
    lab.atEnd(() => next.cluster.stop());
    await expect.poll(() => next.items('a')).toHaveLength(4);
    expect(await next.items('a')).toEqual([0, 1, 2, 3]);
  });

  test('keeps its order with creations, and a conflicting creation becomes a dead letter', async () => {
    const { tabs, tx, items } = await start();
    await Promise.all([
      tabs.create('b', ANN, { tx, by: 'ann' }),
      tabs.get('b').post(add(1), { tx }),
      tabs.create('b', ANN, { tx }),
      tabs.create('b', { guest: 'bob' }, { tx }),
      tabs.create('b', { guest: 'eve' }, { tx, ifExists: 'keep' }),
      tabs.get('b').post(add(2), { tx }),
    ]);
    await tx.query('commit');
    await expect.poll(() => items('b')).toEqual([1, 2]);
    expect((await tabs.get('b').history()).map(({ by }) => by)).toEqual(['ann', null, null]);
    expect(await tabs.deadLetters()).toMatchObject([
      { reason: 'exists', event: { type: 'xstate.init', input: { guest: 'bob' } } },
    ]);
  });

  test('shares its statements with the posts of its tick, up to 500 rows or 1 MiB', async () => {
    const { tabs, tx } = await start();
    const query = vi.spyOn(tx, 'query');
    const keys = Array.from({ length: 1_002 }, (_, n) => `"ž\\'${n}`);
    await Promise.all(keys.map((key) => tabs.create(key, ANN, { tx })));
    // The first post is sent alone, and the others in groups of 500, 500 and 1.
    expect(query).toHaveBeenCalledTimes(8);
    const { rows } = await tx.query('select key from chartmesh_inbox order by id');
    expect(rows.map(({ key }) => key)).toEqual(keys);
    query.mockClear();
    const large = { guest: 'x'.repeat(400_000) };
    await Promise.all([...'vwxyz'].map((key) => tabs.create(key, large, { tx })));
    expect(query).toHaveBeenCalledTimes(6);
  });

  test('shares no statement with a post of a later tick', async () => {
    const { tab, tx } = await start();
    const query = vi.spyOn(tx, 'query');
    const early = [tab.post(add(1), { tx }), tab.post(add(2), { tx })];
    await new Promise((resolve) => process.nextTick(resolve));
    await Promise.all([...early, tab.post(add(3), { tx })]);
    expect(query).toHaveBeenCalledTimes(6);
  });

  test('that shares a statement is cancelled only by its own signal', async () => {
    const { tabs, tx } = await start();
    const controller = new AbortController();
    const { signal } = controller;
    const calls = [{}, { signal }, { signal }, {}].map((options, n) =>
      tabs.create(`k${n}`, ANN, { tx, ...options }).then(
        () => 'stored',
        (error) => `${error.entity} ${error.reason}`,
      ),
    );
    controller.abort();
    expect(await Promise.all(calls)).toEqual([
      'stored',
      'tabs/k1 cancelled',
      'tabs/k2 cancelled',
      'stored',
    ]);
    const { rows } = await tx.query('select key from chartmesh_inbox order by id');
    expect(rows).toEqual([{ key: 'k0' }, { key: 'k3' }]);
  });

  test('finds the schema of the store, whatever the search_path, and leaves that alone', async () => {
    const { tab, tx, items, database } = await start({ schema: 'The "shop"' });
    // Another store, which the `search_path` of the application finds.
    await lab.open(database);
    await tab.post(add(1), { tx });
    expect((await tx.query('select count(*) from chartmesh_inbox')).rows).toEqual([{ count: '0' }]);
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([1]);
  });

  test('is refused for a wrong tx, which stays usable', async () => {
    const { tab, database } = await start();
    const other = await lab.database();
    const empty = await begun(await lab.database());
    await lab.open(other);
    const [[id] = []] = await lab.sql(database, 'select id from chartmesh_store');
    await lab.sql(other, `update chartmesh_store set id = '${id}'`);
    const pool = lab.pool(database);
    lab.atEnd(() => pool.end());
    const wrong: readonly (readonly [Transaction, string])[] = [
      // @ts-expect-error a pool does not compile either
      [pool, 'no_transaction'],
      [{ query: (statement, values) => pool.query(statement, values) }, 'not_open'],
      [await lab.client(database), 'not_open'],
      [empty, 'other_database'],
      [await begun(other), 'other_database'],
      [await begun(database, 'begin read only'), 'permission'],
      [await begun({ ...database, user: await lab.role() }), 'permission'],
    ];
    for (const [tx, reason] of wrong) {
      await expect(tab.post(add(1), { tx })).rejects.toMatchObject({ reason, delivered: 'no' });
      expect((await tx.query('select 1 as n')).rows).toEqual([{ n: 1 }]);
    }
    const ids = 'select count(last_value) from pg_sequences';
    expect([await lab.sql(database, ids), await lab.sql(other, ids)]).toEqual([[['0']], [['0']]]);
  });

  test('is refused for a database of the same name with another store', async () => {
    const { tab, tx } = await start();
    await tx.query(`update chartmesh_store set id = 'another'`);
    await expect(tab.post(add(1), { tx })).rejects.toMatchObject({ reason: 'other_database' });
    expect((await tx.query('select from chartmesh_inbox')).rows).toEqual([]);
  });

  test('is not stored outside a transaction that has ended meanwhile', async () => {
    const { tab, tx } = await start();
    const posted = tab.post(add(1), { tx }).catch((error) => error);
    await tx.query('rollback');
    expect(await posted).toMatchObject({ reason: 'not_open' });
  });

  test('that is pending at a rollback stays out of the next transaction of its client', async () => {
    const { tab, tx, items } = await start();
    const posts = Promise.allSettled([1, 2, 3, 4].map((n) => tab.post(add(n), { tx })));
    await tx.query('rollback');
    await tx.query('begin');
    await tab.post(add(5), { tx });
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([5]);
    expect(await posts).toMatchObject(Array(4).fill({ reason: { reason: 'not_open' } }));
  });

  test('needs no query result, sends no NOTIFY, and retries nothing', async () => {
    const { tab, tx, items } = await start();
    const statements: string[] = [];
    const silent = {
      query: async (statement: string, values?: unknown[]) => {
        statements.push(statement);
        await tx.query(statement, values);
      },
    } as never;
    await tab.post(add(1), { tx: silent });
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([1]);
    expect(statements.map((statement) => /notify/i.test(statement))).toEqual([false, false]);
    await expect(tab.post(add(2), { tx: silent })).rejects.toMatchObject({ reason: 'aborted' });
    await tx.query('begin; select 1 / 0').catch(() => {});
    await expect(tab.post(add(2), { tx: silent })).rejects.toMatchObject({ code: '25P02' });
    expect(statements).toHaveLength(5);
  });

  test('from a guest without the store learns the location of the tables from a node', async () => {
    const { seed, tx, items } = await start({ schema: 'shop' });
    const guest = await createGuest({ seeds: [seed] });
    lab.atEnd(() => guest.stop());
    const tabs = entities<typeof tabKind>(guest, { name: 'tabs' });
    await tabs.get('a').post(add(1), { tx });
    await tx.query('commit');
    await tabs.get('a').post(add(2));
    await expect.poll(() => items('a')).toEqual([1, 2]);
    expect(await tabs.deadLetters()).toEqual([]);
    await expect(tabs.discard({ all: true })).rejects.toMatchObject({ reason: 'not_allowed' });
  });

  test('from a guest without the store stays out of a transaction that begins while the guest is asking a node for the tables', async () => {
    const { seed, tx, items } = await start();
    const guest = await createGuest({ seeds: [seed] });
    lab.atEnd(() => guest.stop());
    const tab = entities<typeof tabKind>(guest, { name: 'tabs' }).get('a');
    const posted = Promise.allSettled([tab.post(add(1), { tx })]);
    await tx.query('rollback; begin');
    expect(await posted).toMatchObject([{ reason: { reason: 'not_open' } }]);
    await tab.post(add(2), { tx });
    await tx.query('commit');
    await expect.poll(() => items('a')).toEqual([2]);
  });

  test('runs although no node served its kind at the time, unless none ever has', async () => {
    const { cluster, store, tx } = await start();
    await cluster.stop();
    const asker = await nodeOf(store);
    const named = (name: string) => entities(asker.cluster, { name }).get('a');
    await named('tabs').post(add(1), { tx });
    await expect(named('tbas').post(add(1), { tx })).rejects.toMatchObject({
      reason: 'unknown_kind',
    });
    await tx.query('commit');
    await named('tabs').post(add(2));
    await asker.cluster.stop();
    const next = await serveTabs(store);
    lab.atEnd(() => next.cluster.stop());
    await expect.poll(() => next.items('a')).toEqual([1, 2]);
  });

  test('keeps its order if each call wraps the transaction with `fromDrizzle`, even in a schema whose name contains `$1`', async () => {
    const { database, tabs, items } = await start({ schema: 'shop$1' });
    const db = drizzle(await lab.client(database));
    await db.transaction((trx) =>
      Promise.all([
        tabs.create('b', ANN, { tx: fromDrizzle(trx, sql) }),
        ...[1, 2].map((n) => tabs.get('b').post(add(n), { tx: fromDrizzle(trx, sql) })),
      ]),
    );
    await expect.poll(() => items('b')).toEqual([1, 2]);
    expect(fromDrizzle(db, sql)).toBe(fromDrizzle(db, sql));
  });

  test('is refused if the adapter wraps the database instead of a transaction, or something else entirely', async () => {
    const { database, tab } = await start();
    const tx = fromDrizzle(drizzle(await lab.client(database)), sql);
    await expect(tab.post(add(1), { tx })).rejects.toMatchObject({ reason: 'not_open' });
    expect(() => fromKysely({} as never, CompiledQuery)).toThrow('The `tx` is refused');
  });

  test('from a feed takes effect only when its handler returns', async () => {
    await expectPostsOfFeed(await start({ schema: 'shop' }));
  });

  describe('as docs/guides/transactions.md shows it', () => {
    const payments = pgTable('payments', { id: text(), order: text() });

    test.each([
      ['pg', blockOf('docs/guides/transactions.md', 'tx.release()')],
      ['Drizzle', blockOf('docs/guides/transactions.md', 'drizzle-orm')],
      ['Kysely', blockOf('docs/guides/transactions.md', 'kysely')],
    ])('with %s is stored if and when its transaction commits', async (library, block) => {
      const database = await lab.database();
      const pool = lab.pool(database);
      lab.atEnd(() => pool.end());
      // The second payment fails only at its commit, after the post.
      await pool.query('create table payments (id text unique initially deferred, "order" text)');
      const { orders, run, expectSettled } = await serveOrders(postgresStore(pool));
      await orders.create('o-17');
      const db =
        library === 'Kysely'
          ? new Kysely({ dialect: new PostgresDialect({ pool }) })
          : drizzle(pool);
      const names = { pool, db, payments, sql, CompiledQuery, fromDrizzle, fromKysely };
      await run(block, names);
      await expect(run(block, names)).rejects.toThrow();
      await expectSettled(1);
    });

    test('from plain SQL is delivered, and runs once', async () => {
      const database = await lab.database();
      const { orders, expectSettled } = await serveOrders(postgresStore(lab.pool(database)));
      await orders.create('o-17');
      const insert = blockOf('docs/guides/transactions.md', 'insert into chartmesh_inbox');
      await lab.sql(database, insert + insert);
      await expect.poll(async () => (await orders.get('o-17').snapshot())?.context.settled).toBe(1);
      await expectSettled(1);
    });
  });
});
