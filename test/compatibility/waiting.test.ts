/** `result()` and the deadline of `askEntity`, when a node of release 0.1.0-c has the entity. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type AnyActorLogic, setup } from 'xstate';
import type * as Durable from '../../src/durable/index.ts';
import type * as Main from '../../src/index.ts';
import type * as Machine from '../../src/machine.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite } from '../support/sqlite.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.1.0-c';

function fail(): never {
  throw new Error('a bug');
}

/** A node in this process. Only today's build gives the request a deadline. */
async function start(build: Build, file: string) {
  const load = (path: string) => import(join(folderOf(build), 'dist', path));
  const main: typeof Main = await load('index.js');
  const durable: typeof Durable = await load('durable/index.js');
  const { askEntity }: typeof Machine = await load('machine.js');
  const ask = askEntity as (kind: string, type: string, options: object) => AnyActorLogic;
  const question = ask('nobody', 'hold', { timeoutMs: 1_000 });
  const machine = setup({ actors: { question } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { note: {}, next: 'later', break: 'breaking', ask: 'asking' } },
      later: { after: { 10: 'closed' } },
      breaking: { after: { 10: { guard: fail } } },
      asking: { invoke: { src: 'question', input: { key: 'n' }, onError: 'failed' } },
      closed: { type: 'final', output: 'closed' },
      failed: { type: 'final', output: ({ event }) => event.error.reason },
    },
    output: ({ event }) => event.output,
  });
  const cluster = main.createCluster();
  const store = durable.sqliteStore(file);
  await cluster.start({ store, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => cluster.stop());
  const kind = durable.defineKind({ name: 'jobs', machine });
  return {
    cluster,
    serve: () => durable.entities(cluster, kind),
    use: () => durable.entities<typeof kind>(cluster, { name: 'jobs' }),
  };
}

function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-waiting-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, 'entities.db');
}

describeRelease(OLD, 'waiting for an entity on a node of release', () => {
  describeSqlite('in SQLite', () => {
    test('`result()` resolves for a finished entity, and rejects with the usual reason for a halted, forgotten or missing one', async () => {
      const file = newFile();
      await (await start(OLD, file)).serve().started;
      const jobs = (await start('today', file)).use();
      const outcomeOf = (key: string) =>
        jobs
          .get(key)
          .result()
          .catch(({ reason }) => reason);
      const keys = ['done', 'halted', 'gone'];
      await Promise.all(keys.map((key) => jobs.create(key)));
      const outcomes = Promise.all([...keys, 'missing', 'posted'].map(outcomeOf));
      for (const key of keys) await jobs.get(key).ask({ type: 'note' });
      await jobs.get('done').ask({ type: 'next' });
      await jobs.get('halted').ask({ type: 'break' });
      await jobs.forget('gone');
      await (await jobs.create('posted')).ask({ type: 'next' });
      expect(await outcomes).toEqual(['closed', 'halted', 'forgotten', 'not_found', 'closed']);
      expect(await outcomeOf('done')).toBe('closed');
    });

    test('the `timeoutMs` of a pending `askEntity` still applies after a rollback', async () => {
      const file = newFile();
      const today = await start('today', file);
      await (await today.serve().create('a')).ask({ type: 'ask' });
      await today.cluster.stop();
      const job = (await start(OLD, file)).serve().get('a');
      await expect.poll(() => job.snapshot()).toMatchObject({ value: 'failed', output: 'timeout' });
    });
  });
});
