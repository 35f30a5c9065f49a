/** The commands and a guest on a queue of jobs, with and without its worker. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { defineKind, entities, limits, sqliteStore } from '../../../src/durable/index.ts';
import { createGuest } from '../../../src/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { Bulk } from '../../../src/operations/bulk.ts';
import { handleOf } from '../../../src/operations/handles.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { statusCheck } from '../../../src/operations/selection.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';

const machine = sequence<{ fails?: true }>()
  .step(
    'scan',
    ({ input }) =>
      input.fails
        ? Promise.reject(new Error('torn: patient=lovelace'))
        : new Promise<void>(() => {}),
    {
      limit: limit('scanner', { concurrency: 1 }),
      retries: 0,
      timeoutMs: 3_600_000,
    },
  )
  .done();
const hanging = sequence()
  .step('hang', () => new Promise<void>(() => {}))
  .done();
const kind = defineKind({ name: 'scans', machine, handOverMs: 1 });

/** `torn` is halted, `a` runs, and `ab` and `c` are queued. */
async function queue() {
  const file = newFile();
  const store = sqliteStore(file);
  const { cluster } = await LocalNode.start({
    nodeName: 'app',
    store,
    guestsMayManage: true,
    secretNames: ['patient'],
  });
  const scans = entities(cluster, kind);
  await scans.create('torn', { fails: true }, { wait: false });
  await expect.poll(() => scans.count({ status: 'halted' })).toBe(1);
  await scans.create('a', {});
  await expect.poll(() => scans.count({ status: 'running' })).toBe(1);
  for (const key of ['ab', 'c']) await scans.create(key, {});
  const cli = (...args: string[]) => callProgram([...args, '--store', file]);
  const listed = async (...args: string[]) =>
    (await cli('ls', 'entities', ...args)).stdout.match(/(?<=^scans\/)\w+/gm);
  /** Erases `a` first, since a stop may or may not have the time to queue it again. */
  const stopWorker = async () => {
    await limits(cluster).pause('scanner');
    await scans.forget('a');
    await scans.stop();
  };
  return { cluster, store, scans, cli, listed, stopWorker };
}

test.for<[string[], string]>([
  [['--status', 'waiting'], '--status takes one of active, done, halted, queued, running, delayed'],
  [['--status', 'queued', '--halted'], '--status queued cannot be combined with --halted'],
])('`ls entities` refuses the arguments %j', async ([args, text]) => {
  expect((await callProgram(['ls', 'entities', ...args])).stderr).toContain(text);
});

describe('a job queue', () => {
  test('is filtered by `--status`, so that `forget --status queued` erases only the queued jobs', async () => {
    const { cli, listed } = await queue();
    expect(await listed('--status', 'running')).toEqual(['a']);
    expect(await listed('--status', 'halted')).toEqual(['torn']);
    expect((await cli('forget', 'scans', '--status', 'queued', '--yes')).stdout).toBe(
      '2 of 2 entities done\n',
    );
    expect(await listed()).toEqual(['torn', 'a']);
  });

  test('with new jobs in the inbox makes `--status queued` and `--status active` warn that those jobs are not selected', async () => {
    const { cluster, cli } = await queue();
    const few = entities(
      cluster,
      defineKind({ name: 'few', machine: hanging, maxAwake: 1, handOverMs: 1 }),
    );
    await few.create('running');
    await few.create('next', undefined, { wait: false });
    expect(await cli('ls', 'entities', 'few', '--status', 'active', '--strict')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('the new jobs of few in the inbox: 1'),
    });
    for (const command of [
      ['ls', 'entities'],
      ['forget', '--yes'],
    ]) {
      const { stderr } = await cli(...command, 'few', '--status', 'queued');
      expect(stderr).toContain('the new jobs of few in the inbox: 1');
      if (command[0] === 'forget')
        expect(stderr).toMatch(
          /no entity matches.*only when no job is queued or in the inbox.\n$/s,
        );
    }
  });

  test('has a job skipped by a bulk action on queued jobs, if that job has started since it was listed', async () => {
    const { cluster } = await queue();
    const bulk = new Bulk(new Set(['scans/a', 'scans/c']), (text) => text);
    const acted: string[] = [];
    async function* pages() {
      yield { rows: [{ key: 'a' }, { key: 'c' }] };
    }
    const stillMatches = statusCheck(handleOf(cluster, 'scans'), 'queued', {});
    await bulk.run({
      kind: 'scans',
      pages: pages(),
      stillMatches,
      act: async (key) => acted.push(key) > 0,
    });
    bulk.finish();
    expect([acted, bulk.counts.unmatched]).toEqual([['c'], 1]);
  });

  test('is shown by the inventory with counts by status, the status of each job, and a creation that waits behind a halted job', async () => {
    const { store, scans } = await queue();
    await scans.create('torn', {}, { wait: false, ifExists: 'replaceFinished' });
    const guest = await createGuest({ store });
    onTestFinished(() => guest.stop());
    const reader = new InventoryReader(guest);
    const { machines } = await reader.counts({});
    const total = machines.find((each) => each.machine === 'entity:scans');
    expect(total && (await reader.stored(total)).queue).toMatchObject({
      queued: { count: 2 },
      running: { count: 1 },
      halted: 1,
      creations: { waiting: 0, blocked: 1 },
    });
    const { rows } = await reader.list({ machine: 'entity:scans' }, {});
    expect(Object.fromEntries(rows.map((row) => [row.key, row.activity]))).toEqual({
      a: 'running',
      ab: 'queued',
      c: 'queued',
    });
    expect(await reader.find('torn')).toMatchObject([{ hasWaitingCreation: true }]);
  });

  test.for<[string[], boolean]>([
    [['scans/torn'], true],
    [['scans', '--halted'], true],
    [['scans/torn', '--purge'], false],
    [['scans', '--status', 'queued'], false],
  ])(
    'with a creation waiting behind a halted job: `forget` with %j says whether that creation will run',
    async ([args, willRun]) => {
      const { scans, cli } = await queue();
      await scans.create('torn', {}, { wait: false, ifExists: 'replaceFinished' });
      const { code, stderr } = await cli('forget', ...args, '--yes', '--strict');
      expect([
        code,
        stderr.includes('1 halted entity has a waiting creation, which will run'),
      ]).toEqual([0, willRun]);
      await expect
        .poll(() => scans.count({ status: 'queued', keyPrefix: 'torn' }))
        .toBe(Number(willRun));
    },
  );

  test.for<[string[], boolean]>([
    [['resolve', 'scans/torn', 'scan', '--error', 'no'], true],
    [['retry', 'scans', '--halted', '--event', 'cancel'], true],
    [['retry', 'scans/torn', '--event', 'cancel'], true],
    [['resolve', 'scans/torn', 'scan', '--output', 'null'], false],
    [['retry', 'scans', '--halted'], false],
  ])(
    'with a creation waiting behind a halted job: %j warns of a new run only if it gives the job up',
    async ([args, isNamed]) => {
      const { scans, cli } = await queue();
      await scans.create('torn', {}, { wait: false, ifExists: 'replaceFinished' });
      const { stderr } = await cli(...args);
      expect(/may start a new run.*forget ENTITY --purge/s.test(stderr)).toBe(isNamed);
    },
  );

  test.for<[string, boolean]>([
    ['retry scans/torn', true],
    ['retry --halted', true],
    ['resolve scans/torn scan --output null', true],
    ['repair scans/torn {"end":1}', true],
    ['retry scans/a', false],
  ])(
    'with a creation waiting behind a halted job: `%s` warns if it may drop that creation',
    async ([line, isNamed]) => {
      const { scans, cli } = await queue();
      await scans.create('torn', { fails: true }, { wait: false, ifExists: 'replaceFinished' });
      const { stderr } = await cli(...line.split(' '));
      expect(stderr.includes('a waiting creation, which may be dropped')).toBe(isNamed);
    },
  );

  test('with 1,050 waiting creations: `retry` counts only the first 1,000, while `forget` counts all', async () => {
    const { cluster, cli } = await queue();
    const failing = sequence()
      .step('send', () => Promise.reject(new Error('bounced')), { retries: 0 })
      .done();
    const mails = entities(cluster, defineKind({ name: 'mails', machine: failing }));
    const keys = Array.from({ length: 1_050 }, (_, at) => `m${at}`);
    const options = { wait: false, ifExists: 'replaceFinished' } as const;
    const add = () => Promise.all(keys.map((key) => mails.create(key, undefined, options)));
    await add();
    await expect.poll(() => mails.count({ status: 'halted' })).toBe(1_050);
    await add();
    const noteOf = async (command: string) =>
      /(at least )?[\d,]+ halted entities/.exec((await cli(command, 'mails', '--halted')).stderr);
    expect((await noteOf('retry'))?.[0]).toBe('at least 1,000 halted entities');
    expect((await noteOf('forget'))?.[0]).toBe('1,050 halted entities');
  }, 60_000);

  test('with a job that `resolve` has finished: a second `resolve` points to `show` instead of advising a restart', async () => {
    const { scans, cli } = await queue();
    const resolve = () => scans.resolve('torn', 'scan', { output: undefined });
    await resolve();
    const hint = expect.stringMatching(/already finished.*chartmesh show/);
    await expect(resolve()).rejects.toMatchObject({ reason: 'finished', hint });
    expect((await cli('resolve', 'scans/torn', 'scan', '--output', 'null')).stderr).toEqual(hint);
  });

  test.for([
    ['--failed', 'with --halted instead of --failed'],
    ['--cause=504', 'select failed jobs with --failed'],
  ] as const)(
    'in which `retry %s` selects nothing gets a hint about the difference between failed and halted jobs',
    async ([flag, hint]) => {
      const { cli } = await queue();
      expect(await cli('retry', 'scans', flag)).toMatchObject({
        code: 0,
        stderr: expect.stringContaining(hint),
      });
    },
  );

  test('is still shown by `ls` when it has no worker, and when no node runs', async () => {
    const { cluster, scans, cli, listed, stopWorker } = await queue();
    await stopWorker();
    await scans.create('d', {}, { wait: false });
    const shown = {
      code: 0,
      stdout: expect.stringMatching(/entity:scans\s+scan\s+3/),
      stderr: expect.stringContaining('no node serves them (2 queued, 1 new in the inbox)'),
    };
    expect(await cli('ls', '--strict')).toMatchObject({ ...shown, code: 1 });
    expect(await listed('scans', '--status', 'queued')).toEqual(['ab', 'c']);
    expect(await listed('--halted')).toBeNull();
    const { stdout } = await cli('ls', 'entities', 'scans', '--halted');
    expect(stdout).toContain('torn: patient=[hidden]');
    expect((await cli('ls', 'limits')).stderr).toContain('the limits are not known');
    await cluster.stop();
    expect(await cli('ls')).toMatchObject(shown);
    expect(await listed('--status', 'queued')).toEqual(['ab', 'c']);
  });

  test.for(['another node', 'no node'])(
    'without a worker, and with %s running, has its limit paused and resumed through `--store`',
    async (left) => {
      const { cluster, store, cli, stopWorker } = await queue();
      await stopWorker();
      const seeded = await callProgram(['resume', 'scanner', '--seed', cluster.getLocalNodeId()]);
      expect(seeded).toMatchObject({ code: 2, stderr: expect.stringContaining('with --store') });
      if (left === 'no node') await cluster.stop();
      for (const args of [['scans/c'], ['scans', '--status', 'queued']]) {
        const { code, stderr } = await cli('forget', ...args, '--yes');
        expect(stderr).toMatch(/chartmesh pause LIMIT.*start a worker/s);
        expect(code).toBe(left === 'no node' ? 3 : 1);
      }
      expect((await cli('pause', 'scaner')).code).toBe(left === 'no node' ? 3 : 2);
      expect(await cli('pause', 'scanner', '--for', '1h', '--strict')).toMatchObject({
        code: 0,
        stderr: '',
      });

      const worker = (await LocalNode.start({ nodeName: 'worker', store })).cluster;
      const scans = entities(worker, kind);
      await expect
        .poll(() => limits(worker).list())
        .toMatchObject([{ running: 0, queued: 2, paused: { until: expect.any(Date) } }]);
      // This worker lists the limit, so its lack of `guestsMayManage` decides.
      expect((await cli('resume', 'scanner')).stderr).toContain('guestsMayManage');
      await scans.stop();
      await worker.stop();
      expect((await cli('resume', 'scanner')).stdout).toBe('the limit scanner is resumed\n');
      const next = entities((await LocalNode.start({ nodeName: 'next', store })).cluster, kind);
      await expect.poll(() => next.count({ status: 'running' })).toBe(1);
    },
  );

  test('without a worker lets a guest add and count jobs, but not pause their limit', async () => {
    const { store, stopWorker } = await queue();
    await stopWorker();
    const guest = await createGuest({ store });
    onTestFinished(() => guest.stop());
    const own = entities<typeof kind>(guest, { name: 'scans' }, { store });
    await own.create('d', {}, { wait: false });
    expect(await own.count({ status: 'queued' })).toBe(3);
    await expect(limits(guest).pause('scanner')).rejects.toMatchObject({ reason: 'not_allowed' });
  });
});
