/** Sorted lists and `ifExists`, beside release 0.1.0-c and after a rollback to it. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import type * as Durable from '../../src/durable/index.ts';
import type * as Main from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite, newFile } from '../support/sqlite.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.1.0-c';

const machine = createMachine({
  types: {} as { context: { total: number }; input: number },
  context: ({ input }) => ({ total: input }),
  on: { set: { actions: assign({ total: ({ event }) => event.total }) } },
});

/** A node in this process. Only today's build has the sort. */
async function start(build: Build, file: string) {
  const load = (path: string) => import(join(folderOf(build), 'dist', path));
  const main: typeof Main = await load('index.js');
  const durable: typeof Durable = await load('durable/index.js');
  const cluster = main.createCluster();
  const store = durable.sqliteStore(file);
  await cluster.start({ store, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => cluster.stop());
  const sort = { total: { by: ({ context }: { context: { total: number } }) => context.total } };
  const options = { name: 'orders', machine, history: { keepMs: 600_000 } };
  const kind = durable.defineKind({ ...options, ...(build !== OLD && { sort }) });
  return {
    stop: () => cluster.stop(),
    serve: () => durable.entities(cluster, kind),
    use: () => durable.entities<typeof kind>(cluster, { name: 'orders' }),
    migrate: () => durable.migrateAll(kind, { store }),
  };
}

describeRelease(OLD, 'sorted lists and `ifExists`, in a cluster with release', () => {
  describeSqlite('in SQLite', () => {
    test('an old node honours `ifExists`, and refuses `sort` and `descending`, which it does not support', async () => {
      const file = newFile();
      await (await start(OLD, file)).serve().started;
      const orders = (await start('today', file)).use();
      await orders.create('a', 1, { ifExists: 'keep' });
      await orders.create('a', 2, { ifExists: 'keep' });
      expect(await orders.list()).toMatchObject([{ key: 'a', context: { total: 1 } }]);
      expect(await orders.get('a').history({ descending: false })).toHaveLength(1);
      await expect(orders.list({ sort: 'total' })).rejects.toThrow('sort');
      await expect(orders.list({ descending: true })).rejects.toThrow('descending');
      await expect(orders.get('a').history({ descending: true })).rejects.toThrow('descending');
    });

    test('after the release has written an entity, a sorted list fails with `outdated` until `migrateAll` has run', async () => {
      const file = newFile();
      const first = await start('today', file);
      for (const [key, total] of Object.entries({ a: 1, b: 2 })) {
        await first.serve().create(key, total);
      }
      await first.stop();
      const old = await start(OLD, file);
      await old.serve().get('a').ask({ type: 'set', total: 3 });
      await old.stop();

      const second = await start('today', file);
      const list = () => second.serve().list({ sort: 'total', limit: 1 });
      await expect(list()).rejects.toMatchObject({ reason: 'outdated' });
      expect(await second.migrate()).toMatchObject({ migrated: 1 });
      const [lowest] = await list();
      const rest = await second.serve().list({ sort: 'total', after: lowest?.cursor });
      expect([lowest, ...rest]).toMatchObject([{ key: 'b' }, { key: 'a' }]);
    });
  });
});
