/** The statuses `queued`, `running` and `delayed`, on each store. */
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import {
  defineKind,
  type EntityStore,
  entities,
  memoryStore,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { blockedCreations } from '../../../src/durable/query/creations.ts';
import { queueCounts } from '../../../src/durable/query/queue-counts.ts';
import { limit, step } from '../../../src/machine.ts';
import { systemClock as clock } from '../../../src/system/clock.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';

const DAY = 86_400_000;
const hang = () => new Promise<void>(() => {});
const fail = (retryable: boolean) => () =>
  Promise.reject(Object.assign(new Error('no'), { retryable }));
const actors = {
  shared: step(hang, { limit: limit('shared', { concurrency: 1 }), timeoutMs: DAY }),
  local: step(hang, { concurrency: 1, timeoutMs: DAY }),
  flaky: step(fail(true), { minDelayMs: DAY, maxDelayMs: DAY }),
  broken: step(fail(false)),
};
const states = {
  shared: { invoke: { src: 'shared' }, after: { [DAY]: 'over' } },
  local: { invoke: { src: 'local' } },
  flaky: { invoke: { src: 'flaky' } },
  broken: { invoke: { src: 'broken' } },
  timer: { after: { [DAY]: 'over' } },
  over: { type: 'final' },
} as const;
const on = Object.fromEntries(Object.keys(states).map((name) => [name, name]));
const kind = defineKind({
  name: 'jobs',
  machine: createMachine({ initial: 'idle', states: { idle: { on }, ...states } }, { actors }),
  index: { team: () => 'a' },
  sort: { flat: { by: () => 1 } },
  forgetAfterMs: DAY,
  handOverMs: 1,
});

async function expectStatuses(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'worker', store });
  const jobs = entities(cluster, kind);
  const add = async (...keys: string[]) => {
    for (const key of keys) await (await jobs.create(key)).post({ type: key.replace(/-.*/, '') });
  };
  const shown = async (filter: object) =>
    (await jobs.list(filter)).map(({ key, steps }) => [key, steps?.[0]?.status]);
  const running = [
    ['local-1', 'running'],
    ['shared-1', 'running'],
  ];
  const queued = [
    ['local-2', 'queued'],
    ['shared-2', 'queued'],
    ['shared-3', 'queued'],
  ];
  await jobs.create('idle');
  await add('shared-1', 'local-1');
  await expect.poll(() => shown({ status: 'running' })).toEqual(running);
  await add('shared-2', 'shared-3', 'local-2', 'flaky', 'timer', 'broken', 'over');

  await expect.poll(() => shown({ status: 'halted' })).toEqual([['broken', 'halted']]);
  await expect.poll(() => jobs.count({ status: 'done' })).toBe(1);
  await expect.poll(() => shown({ status: 'queued' })).toEqual(queued);
  await expect
    .poll(() => shown({ status: 'delayed' }))
    .toEqual([
      ['flaky', 'paused'],
      ['timer', undefined],
    ]);
  await expect.poll(() => shown({ status: 'running' })).toEqual(running);
  expect(await shown({ status: 'queued', where: { team: 'a' } })).toEqual(queued);
  expect(await shown({ status: 'queued', sort: 'flat' })).toEqual(queued);
  expect(await shown({ status: 'queued', descending: true, after: 'shared-3', limit: 1 })).toEqual([
    ['shared-2', 'queued'],
  ]);
  expect(await jobs.count({ status: 'queued' })).toBe(3);
  expect(await jobs.count({ status: 'queued', keyPrefix: 'shared' })).toBe(2);
  expect(await jobs.count({ status: 'running', in: 'local' })).toBe(1);

  const host = { store: await store.open('default', clock), kind };
  onTestFinished(() => host.store.close());
  expect(await queueCounts(host.store, 'jobs')).toMatchObject({
    queued: { count: 3, isCapped: false },
    running: { count: 2, isCapped: false },
    delayed: { count: 2, isCapped: false },
  });
  expect(await queueCounts(host.store, 'jobs', { maxRows: 3 })).toMatchObject({
    queued: { count: 3, isCapped: true },
    running: { count: 2, isCapped: false },
    delayed: { count: 0, isCapped: true },
  });

  await jobs.forget('timer');
  await jobs.stop();
  for (const key of ['new', 'new', 'timer', 'idle', 'shared-2'])
    await jobs.create(key, undefined, { wait: false });
  for (const key of ['over', 'broken'])
    await jobs.create(key, undefined, { wait: false, ifExists: 'replaceFinished' });
  await jobs.get('missing').post({ type: 'create' });
  expect((await queueCounts(host.store, 'jobs')).creations).toEqual({
    waiting: 3,
    blocked: 1,
    isCapped: false,
  });
  expect((await queueCounts(host.store, 'jobs', { maxRows: 4 })).creations).toEqual({
    waiting: 1,
    blocked: 1,
    isCapped: true,
  });
  expect(await blockedCreations(host, {})).toEqual({ keys: ['broken'], next: null });
  expect(await blockedCreations(host, { after: 'broken' })).toEqual({ keys: [], next: null });
  const direct = entities<typeof kind>(cluster, { name: 'jobs' }, { store });
  // The stop may have put the two running jobs back into the queue.
  const interrupted = await direct.count({ status: 'running' });
  expect(interrupted + (await direct.count({ status: 'queued' }))).toBe(8);
  expect(await direct.count({ status: 'delayed', in: 'flaky' })).toBe(1);
  expect(await direct.count({ status: 'done' })).toBe(1);
}

const NAME = 'each status agrees with the stored steps and delays, and creations are counted once';

test(NAME, () => expectStatuses(memoryStore()));

describe('with SQLite', () => {
  test(NAME, () => expectStatuses(sqliteStore(newFile())));
});

describePostgres('with PostgreSQL', () => {
  test(NAME, async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    await expectStatuses(postgresStore(pool));
  });
});
