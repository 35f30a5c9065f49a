import { describe, expect, test } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import { memoryStore, sqliteStore } from '../../../../src/durable/index.ts';
import { newFile } from '../../../support/sqlite.ts';
import { serveOrders } from '../../entities/recipes.ts';
import { expectPostsOfFeed, serveTabs } from '../../entities/tabs.ts';
import { add, open } from './user-transaction.fixtures.ts';

describe("a post in the application's SQLite transaction", () => {
  test('is inserted at once, gone after a rollback, and keeps its order with a creation', async () => {
    const tx = await open();
    const { tabs, items } = await serveTabs(sqliteStore(tx));
    for (const [n, end] of ['rollback', 'commit'].entries()) {
      tx.exec('begin');
      void tabs.create('a', { guest: end }, { tx, by: 'ann' });
      void tabs.get('a').post(add(n), { tx });
      tx.exec(end);
    }
    await expect.poll(() => items('a')).toEqual([1]);
    expect((await tabs.get('a').history()).map(({ by }) => by)).toEqual(['ann', null]);
    expect(await tabs.deadLetters()).toEqual([]);
  });

  test.each([
    ['SQLite', () => sqliteStore(newFile())],
    ['the memory store', () => memoryStore()],
  ])('from a feed on %s takes effect only when its handler returns', async (_, store) => {
    await expectPostsOfFeed(await serveTabs(store()));
  });

  test('as docs/guides/transactions.md shows it is stored if and when its transaction commits', async () => {
    const database = await open();
    database.exec(`pragma foreign_keys = on; create table known (id text primary key);
      create table payments (id text references known deferrable initially deferred, "order" text)`);
    const { orders, run, expectSettled } = await serveOrders(sqliteStore(database));
    await orders.create('o-17');
    const block = blockOf('docs/guides/transactions.md', 'begin immediate');
    await expect(run(block, { database })).rejects.toThrow('FOREIGN KEY');
    database.exec(`insert into known values ('pay-9')`);
    await run(block, { database });
    await expectSettled(1);
  });

  test('from plain SQL shares its `once` key with a post, even as a resent dead letter', async () => {
    const database = await open();
    const { orders, expectSettled } = await serveOrders(sqliteStore(database));
    database.exec(blockOf('docs/guides/transactions.md', 'insert into chartmesh_inbox'));
    await orders.get('o-17').post({ type: 'settled', ok: true }, { once: 'pay-9', by: 'bank' });
    const letter = { reason: 'not_found', event: { type: 'settled', ok: true } };
    await expect
      .poll(() => orders.deadLetters())
      .toMatchObject([{ ...letter, by: 'bank' }, letter]);
    await orders.create('o-17');
    await orders.resend({ key: 'o-17' });
    await expectSettled(1);
  });
});
