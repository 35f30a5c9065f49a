/** Progress reports between the owner, the web handler and the client of different builds. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import type * as Client from '../../src/client/index.ts';
import type * as Durable from '../../src/durable/index.ts';
import type * as Main from '../../src/index.ts';
import type * as Machine from '../../src/machine.ts';
import type * as Web from '../../src/web/index.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite, newFile } from '../support/sqlite.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.3.0';
const load = (build: Build, path: string) => import(join(folderOf(build), 'dist', path));

async function start(build: Build, file: string, onAttempt: (report: Report) => void) {
  const { createCluster }: typeof Main = await load(build, 'index.js');
  const { step }: typeof Machine = await load(build, 'machine.js');
  const durable: typeof Durable = await load(build, 'durable/index.js');
  const think = step(({ report }) => new Promise(() => onAttempt(report)), { reportMs: 300 });
  const machine = setup({ actors: { think } }).createMachine({ invoke: { src: 'think' } });
  const kind = durable.defineKind({ name: 'chats', machine, handOverMs: 100 });
  const cluster = createCluster();
  const store = durable.sqliteStore(file);
  await cluster.start({ store, port: await freePort(), host: '127.0.0.1', logger: false });
  onTestFinished(() => cluster.stop());
  return durable.entities(cluster, kind);
}

type Report = (text: string) => void;

describeRelease(OLD, 'progress reports with release', () => {
  describeSqlite('in SQLite', () => {
    test.each([
      [OLD, 'today', 'today'],
      ['today', OLD, 'today'],
      ['today', OLD, OLD],
      ['today', 'today', OLD],
    ] as const)(
      'travel from an entity on %s through a web handler on %s to a client of %s',
      async (...builds) => {
        const [ofOwner, ofHandler, ofClient] = builds;
        const file = newFile();
        let report: Report | undefined;
        const owned = await start(ofOwner, file, (given) => {
          report = given;
        });
        await owned.create('c');
        await expect.poll(() => report).toBeDefined();
        // A running step keeps its shard on the first node.
        const chats = await start(ofHandler, file, () => {});
        const { web, expose }: typeof Web = await load(ofHandler, 'web/index.js');
        const { connect }: typeof Client = await load(ofClient, 'client/index.js');
        const exposed = expose(chats, {
          read: () => true,
          view: () => null,
          progress: { think: ({ progress }) => progress },
        });
        const api = web({ caller: () => ({ id: 'ann' }), kinds: { chats: exposed } });
        onTestFinished(() => api.close());
        const fetch = (url: string, init: RequestInit) => api(new Request(url, init));
        const page = connect<typeof api>('http://chat.test/api', { fetch }).entity('chats', 'c');
        onTestFinished(page.subscribe(() => {}).unsubscribe);
        for (const think of ['He', 'Hello', 'Hello, Ann']) {
          report?.(think);
          await expect.poll(() => page.getSnapshot().progress).toEqual({ think });
        }
      },
    );
  });
});
