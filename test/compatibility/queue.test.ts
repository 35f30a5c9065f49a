/** An API process of today's build with a worker of 0.5.0. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type * as Durable from '../../src/durable/index.ts';
import type * as Main from '../../src/index.ts';
import type * as Machine from '../../src/machine.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite, newFile } from '../support/sqlite.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';

async function start(build: Build, file: string) {
  const load = (path: string) => import(join(folderOf(build), 'dist', path));
  const main: typeof Main = await load('index.js');
  const durable: typeof Durable = await load('durable/index.js');
  const { limit, sequence }: typeof Machine = await load('machine.js');
  const cluster = main.createCluster();
  const store = durable.sqliteStore(file);
  await cluster.start({ store, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => cluster.stop());
  return { cluster, store, limit, sequence, ...durable };
}

describeRelease(OLD, 'a worker of release', () => {
  describeSqlite('in SQLite', () => {
    test('runs jobs created before it started, obeys a pause set while it was not serving, and refuses to list by the status `queued`', async () => {
      const file = newFile();
      const { cluster, store, entities, limits } = await start('today', file);
      const mails = entities<Durable.AnyKind>(cluster, { name: 'mails' }, { store });
      await mails.create('a', {}, { wait: false });
      const old = await start(OLD, file);
      let calls = 0;
      const limit = old.limit('smtp', { concurrency: 1 });
      const machine = old
        .sequence()
        .step('send', () => ++calls, { limit })
        .done();
      const kind = old.defineKind({ name: 'mails', machine });
      const served = old.entities(old.cluster, kind);
      await expect.poll(() => mails.count({ status: 'done' })).toBe(1);

      await served.stop();
      await expect.poll(() => limits(cluster).list()).toEqual([]);
      await limits(cluster).pause('smtp');
      await mails.create('a', {}, { wait: false, ifExists: 'replaceFinished' });
      await old.entities(old.cluster, kind).started;
      await expect.poll(() => limits(cluster).list()).toMatchObject([{ paused: { until: null } }]);
      await expect.poll(() => mails.count({ status: 'queued', keyPrefix: 'a' })).toBe(1);
      await expect(mails.list({ status: 'queued' })).rejects.toMatchObject({
        reason: 'not_served',
        hint: 'Finish the upgrade, or omit the filter.',
        cause: { message: expect.stringContaining('older release') },
      });
      expect(calls).toBe(1);
      await limits(cluster).resume('smtp');
      await expect.poll(() => calls).toBe(2);
    });
  });
});
