/** Queues with real sockets, on each store. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import {
  defineQueue,
  type EntityStore,
  memoryStore,
  postgresStore,
  type QueueCall,
  queue,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { createGuest } from '../../../src/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { range } from './queue-site.ts';

async function startWorker(store: EntityStore, config = {}) {
  const ran: unknown[] = [];
  const node = await LocalNode.start({ nodeName: 'worker', store, ...config });
  const run = ({ input }: QueueCall<unknown>) => void ran.push(input);
  const hooks = queue(node.cluster, defineQueue({ name: 'hooks', run }));
  await hooks.started;
  return { node, hooks, ran };
}

async function expectToWorkWithoutWorker(store: EntityStore) {
  const { cluster } = await LocalNode.start({ nodeName: 'producer', store });
  const hooks = queue(cluster, { name: 'hooks' }, { store });
  await Promise.all(range(1_500).map((input) => hooks.add(input, { key: 'a' })));
  expect(await hooks.backlog('a')).toMatchObject({ count: 1_500 });
  expect(await hooks.items('a', { limit: 2 })).toMatchObject([{ input: 0 }, { input: 1 }]);
  const { ran } = await startWorker(store);
  await expect.poll(() => ran).toEqual(range(1_500));
}

test('on SQLite, a producer adds and lists items before a worker runs them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-queue-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await expectToWorkWithoutWorker(sqliteStore(join(folder, 'hooks.db')));
});

test('items that are added before the node starts share their inserts', async () => {
  const node = new LocalNode({ nodeName: 'worker', store: memoryStore() });
  onTestFinished(() => node.cluster.stop());
  const hooks = queue(node.cluster, defineQueue({ name: 'hooks', run() {} }));
  const added = range(500).map((input) => hooks.add(input, { key: 'a' }));
  // The calls that share an insert settle in the same tick.
  const ticks = new Set<number>();
  let tick = 0;
  for (const each of added) void each.then(() => ticks.add(tick) && setImmediate(() => tick++));
  await node.start();
  await Promise.all(added);
  expect(ticks.size).toBe(1);
});

test.each([
  [false, 'not_allowed'],
  [true, undefined],
])('with guestsMayManage: %s, a guest adds items, and a control gets %s', async (may, reason) => {
  const { node, ran } = await startWorker(memoryStore(), { guestsMayManage: may });
  await using guest = await createGuest({ seeds: [node.id] });
  const hooks = queue(guest, { name: 'hooks' });
  await Promise.all(range(3).map((input) => hooks.add(input, { key: 'a' })));
  await expect.poll(() => ran).toEqual(range(3));
  const calls = [
    hooks.pause('a'),
    hooks.resume('a'),
    hooks.configure('a', {}),
    hooks.drop('a', ['9']),
  ];
  const outcomes = await Promise.allSettled(calls);
  expect(outcomes.map((each) => Reflect.get(each, 'reason')?.reason)).toEqual(
    Array(4).fill(reason),
  );
});

describePostgres('on PostgreSQL', () => {
  async function start() {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    return { pool, store: postgresStore(pool) };
  }

  test('a producer adds and lists items before a worker runs them', async () => {
    await expectToWorkWithoutWorker((await start()).store);
  });

  test('an item that commits after later ones have run is not missed', async () => {
    const { pool, store } = await start();
    const { hooks, ran } = await startWorker(store);
    const tx = await pool.connect();
    await tx.query('begin');
    await hooks.add('late', { key: 'a', tx });
    await hooks.add('punctual', { key: 'a' });
    await expect.poll(() => ran).toEqual(['punctual']);
    await tx.query('commit').finally(() => tx.release());
    await expect.poll(() => ran).toEqual(['punctual', 'late']);
  });

  test('plain SQL adds an item, and a row that is no item becomes a dead letter', async () => {
    const { pool, store } = await start();
    const { hooks, ran } = await startWorker(store);
    const insert = `insert into chartmesh_inbox (cluster, kind, key, event)
      values ('default', 'hooks.queue', 'a', $1)`;
    for (const fields of [{ url: 'misplaced' }, { id: 7 }, { type: 'pause' }, { input: 5 }])
      await pool.query(insert, [{ type: 'add', ...fields }]);
    await hooks.add(6, { key: 'a' });
    await expect.poll(() => ran).toEqual([5, 6]);
    const reasons = async () => (await hooks.deadLetters()).map(({ reason }) => reason);
    await expect.poll(reasons).toEqual(Array(3).fill('not_an_event'));
  });
});
