/** Schedules, unawaited children and many kinds, in the console and in `doctor`. */
import { expect, test } from 'vitest';
import { setup, spawnChild } from 'xstate';
import type { Place } from '../../src/console/protocol/place.ts';
import type { Live, MachineView, Overview } from '../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { cron, runEntity, sequence } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { consoleOf } from './client.ts';

const place = { machine: 'entity:reports' };
const reportsAt = (pattern: string) =>
  defineKind({
    name: 'reports',
    machine: sequence()
      .step('run', () => {})
      .done(),
    schedule: cron(pattern, 'UTC'),
  });
const failing = (name: string, error: string) =>
  defineKind({
    name,
    machine: sequence()
      .step('run', () => Promise.reject(new Error(error)), { retries: 1, minDelayMs: 1 })
      .done(),
  });

async function started(store = memoryStore(), nodeName = 'a') {
  const { cluster, id } = await LocalNode.start({ store, nodeName });
  const cli = (...args: string[]) => callProgram(args, { CHARTMESH_SEEDS: id });
  const problems = async () => (await consoleOf(cluster).view<Overview>('overview')).problems;
  return { cluster, cli, problems, store };
}

test('a console user with the right `send` for a kind can pause its schedule and trigger a run, and other users cannot', async () => {
  const { cluster, cli, problems } = await started();
  const reports = entities(cluster, reportsAt('0 3 29 2 *'));
  await reports.started;
  const user = { id: 'ada', may: ['send'], kinds: ['reports'] } as const;
  const scheduleOf = async () =>
    (await consoleOf(cluster).view<MachineView>('machine', place, user)).schedule;
  await expect
    .poll(async () => new Date((await scheduleOf())?.status?.nextAt ?? 0).toISOString())
    .toContain('-02-29T03:00:00.000Z');
  expect((await scheduleOf())?.patterns).toEqual(["'0 3 29 2 *' in UTC"]);
  const { api, send } = consoleOf(cluster);
  const { frame } = await api<Live<Overview>>('overview', {});
  expect(frame.machines.map(({ machine }) => machine)).toEqual(['entity:reports']);

  const tell = (type: string, once: string) =>
    api('schedule', place, { user, body: { event: { type }, once } });
  expect([await tell('pause', '1'), await tell('pause', '2')]).toEqual([
    {},
    { noEffect: 'The schedule is already paused.' },
  ]);
  await expect
    .poll(problems)
    .toMatchObject([
      { title: expect.stringContaining('reports: its schedule has been paused for') },
    ]);
  expect(await cli('doctor', '--strict')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('chartmesh send reports.schedule/main resume'),
  });

  for (const _ of ['lost', 'again']) await tell('run', '3');
  await expect.poll(() => reports.count({ status: 'done' })).toBe(1);
  const body = { event: { type: 'resume' }, once: '4' };
  for (const other of [
    { ...user, may: [] },
    { ...user, kinds: ['orders'] },
  ]) {
    expect((await send('/api/schedule', { place, user: other, body })).status).toBe(403);
  }
  expect(await cli('send', 'reports.schedule/main', 'resume')).toMatchObject({ code: 0 });
  await expect.poll(problems).toEqual([]);
  expect(await reports.count()).toBe(1);
});

test('the console lists the runs of a scheduled kind newest first, across pages', async () => {
  const { cluster } = await started();
  const reports = entities(cluster, reportsAt('0 3 29 2 *'));
  for (let year = 1990; year <= 2016; year += 1) {
    await (await reports.create(`${year}-01-01T03:00:00.000Z`)).result();
  }
  const { view } = consoleOf(cluster);
  const table = async (filters: Place) => {
    const { page } = await view<MachineView>('machine', { ...place, ...filters });
    if ('failure' in page) throw new Error(page.failure);
    return { ...page, years: page.rows.map(({ key }) => key.slice(0, 4)) };
  };
  const first = await table({});
  expect([first.years[0], first.isDescending]).toEqual(['2016', true]);
  expect((await table({ after: first.next ?? '' })).years).toEqual(['1991', '1990']);
  expect((await table({ status: 'done' })).years[0]).toBe('2016');
  expect((await table({ sort: '@key' })).years[0]).toBe('1990');
  expect((await table({ status: 'halted' })).sort).toBe('@age');
});

test('the overview lists kinds with halted entities first, then those with blocked ones, then the rest by name', async () => {
  const { cluster } = await started();
  for (const name of ['b', 'a', 'hooks']) await entities(cluster, failing(name, 'gone')).started;
  const machine = setup({ actors: { hook: runEntity('hooks', { cancel: null }) } }).createMachine({
    initial: 'calling',
    states: { calling: { invoke: { src: 'hook', input: { key: 'h' }, onDone: {} } } },
  });
  await entities(cluster, defineKind({ name: 'c', machine })).create('o');
  const order = async () =>
    (await consoleOf(cluster).view<Overview>('overview')).machines.map((each) => each.machine);
  await expect.poll(order).toEqual(['entity:hooks', 'entity:c', 'entity:a', 'entity:b']);
});

test('the console and `doctor` report nodes that have different cron patterns for the same kind', async () => {
  const a = await started();
  const b = await started(a.store, 'b');
  await entities(a.cluster, reportsAt('0 3 29 2 *')).started;
  await entities(b.cluster, reportsAt('0 4 29 2 *')).started;
  await expect
    .poll(a.problems)
    .toMatchObject([
      { title: expect.stringContaining('reports: the nodes have different schedules') },
    ]);
  expect(await a.cli('doctor', '--strict')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("'0 4 29 2 *' in UTC on b@"),
  });
});

test('entities of 24 kinds that halt with the same error are reported as one problem, without separate entries for failed attempts', async () => {
  const { cluster, cli, problems } = await started();
  const kinds = Array.from({ length: 25 }, (_, at) =>
    failing(`k${at}`, `status ${at === 0 ? 401 : 503} for request r${at}`),
  );
  await Promise.allSettled(
    kinds.map(async (kind) =>
      (await entities(cluster, kind).create('j', undefined, { timeoutMs: 30_000 })).result(),
    ),
  );
  await expect.poll(problems).toMatchObject([
    {
      title: '24 halted by: status 503 for request …',
      parts: {
        length: 24,
        0: { place: { machine: 'entity:k1', cause: 'status 503 for request r1' } },
      },
    },
    { place: { machine: 'entity:k0' } },
  ]);
  expect((await cli('doctor')).stdout.match(/^\S[^;\n]*/gm)).toEqual([
    '24 halted by: status 503 for request …',
    'k0: 1 halted',
    'problems found',
  ]);
  const { stdout } = await cli('doctor', '--json');
  expect(
    ['halted', 'failed_attempts'].map((type) => stdout.split(`"trouble":"${type}"`).length - 1),
  ).toEqual([25, 25]);
  const [, cause = ''] = /chartmesh retry --cause '(.*)'/.exec((await cli('doctor')).stdout) ?? [];
  expect((await cli('ls', 'entities', '--cause', cause)).stdout.match(/^k\d+/gm)).toHaveLength(24);
});

test.for([
  [{}, []],
  [{ 'xstate.done.actor.*': {} }, ['hooks/h']],
] as const)(
  'a halted spawned child counts as a blocker only if its parent handles its completion: transitions %j give blockers %j',
  async ([on, blockers]) => {
    const { cluster, cli } = await started();
    const hooks = entities(cluster, failing('hooks', 'gone'));
    const machine = setup({ actors: { hook: runEntity('hooks', { cancel: null }) } }).createMachine(
      { entry: spawnChild('hook', { input: { key: 'h' } }), on },
    );
    await entities(cluster, defineKind({ name: 'orders', machine })).create('o');
    await expect.poll(() => hooks.count({ status: 'halted' })).toBe(1);
    expect(JSON.parse((await cli('show', 'orders/o', '--json')).stdout).blockers).toMatchObject(
      blockers.map((entity) => ({ entity })),
    );
  },
);
