/** The filter `keyPrefix` in a cluster with a node that does not support it. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import type * as Durable from '../../src/durable/index.ts';
import type * as Main from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite, newFile } from '../support/sqlite.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

async function start(build: Build, file: string) {
  const load = (path: string) => import(join(folderOf(build), 'dist', path));
  const main: typeof Main = await load('index.js');
  const durable: typeof Durable = await load('durable/index.js');
  const cluster = main.createCluster();
  const store = durable.sqliteStore(file);
  await cluster.start({ store, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => cluster.stop());
  return { cluster, ...durable };
}

describeRelease('0.3.0', 'filters of `list` and `count`, in a cluster with release', () => {
  describeSqlite('in SQLite', () => {
    test('an old node refuses filters of later releases with `not_served`, and answers a query without them', async () => {
      const file = newFile();
      const old = await start('0.3.0', file);
      const kind = old.defineKind({ name: 'orders', machine: createMachine({}) });
      await old.entities(old.cluster, kind).create('o-1');
      const { cluster, entities } = await start('today', file);
      const orders = entities<typeof kind>(cluster, { name: 'orders' });
      const refused = { name: 'EntityError', reason: 'not_served' };
      await expect(orders.list({ keyPrefix: 'x' })).rejects.toMatchObject(refused);
      await expect(orders.count({ keyPrefix: 'x' })).rejects.toMatchObject(refused);
      const ofConsole = Object({ internal: { versionBelow: 1 } });
      await expect(orders.list(ofConsole)).rejects.toMatchObject(refused);
      await expect(orders.count(ofConsole)).rejects.toMatchObject(refused);
      expect(await orders.count({ keyPrefix: undefined })).toBe(1);
    });
  });
});
