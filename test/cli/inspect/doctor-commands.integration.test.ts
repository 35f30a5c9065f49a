/** Each command that `doctor` suggests works when it is pasted into a shell. */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { cron, limit, sequence } from '../../../src/machine.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

async function started(store = memoryStore(), nodeName = 'a') {
  const { cluster, id } = await LocalNode.start({ store, nodeName, guestsMayManage: true });
  const cli = (...args: string[]) => callProgram(args, { CHARTMESH_SEEDS: id });
  /** Runs the suggestion that contains `words`, and resolves to its output. */
  const paste = async (words: string, prepare?: () => Promise<void>) => {
    let line: string | undefined;
    await expect
      .poll(async () => {
        const { stdout } = await cli('doctor');
        line = stdout.match(/(?<=: chartmesh ).*/g)?.find((each) => each.includes(words));
        return line ? 'found' : stdout;
      })
      .toBe('found');
    await prepare?.();
    const args = String(execFileSync('sh', ['-c', `printf '%s\\0' ${line}`])).split('\0');
    const called = await cli(...args.slice(0, -1), '--yes');
    expect(called).toMatchObject({ code: 0 });
    return called.stdout;
  };
  return { cluster, store, cli, paste };
}

/** Halts one job of each kind on `error`, in its step or after it, and then fixes the bug. */
async function halted(names: readonly string[], error: string, where: 'step' | 'output') {
  const node = await started();
  let bug: string | null = where;
  const unlessIn = (place: string, value: number) => {
    if (bug === place) throw new Error(error);
    return value;
  };
  const machine = sequence()
    .step('load', ({ attempt }) => unlessIn('step', attempt), { retries: 0 })
    .done(({ load }) => unlessIn('output', load));
  const jobs = await Promise.all(
    names.map((name) => entities(node.cluster, defineKind({ name, machine })).create('j-1')),
  );
  await Promise.allSettled(jobs.map((job) => job.result()));
  bug = null;
  return { ...node, results: () => Promise.all(jobs.map((job) => job.result())) };
}

test.for([
  ['line breaks', '\nInvalid query:\r\n\n\tno column'],
  ['colours', '\u001b[31mfailed\u001b[0m \u202eleft\u2028right'],
  ['signs of the shell', `it's "$HOME" \`pwd\` \\ * ; !`],
  ['a leading dash', '-ERR unknown command'],
  ['a secret', '401 for token=abc at postgres://ada:pw@db/shop'],
  ['3,000 characters', 'no such column '.repeat(200)],
] as const)(
  'the `retry --cause` command that `doctor` suggests works in a shell for an error with %s',
  async ([, error]) => {
    const { paste, results } = await halted(['mails', 'bills'], error, 'step');
    expect(await paste('retry --cause')).toContain('2 of 2 entities retried');
    expect(await results()).toMatchObject([{ value: 2 }, { value: 2 }]);
  },
);

test.for([
  ['mails', '--halted', 'step', 2],
  ['mails', '--outputs use', 'output', 1],
  ['mails', '--outputs discard', 'output', 2],
  ['mails bills', '--outputs use', 'output', 1],
  ['mails bills', '--outputs discard', 'output', 2],
] as const)(
  'for halted jobs of %s, the `retry` command with %s that `doctor` suggests finishes them',
  async ([kinds, words, where, value]) => {
    const { cli, paste, results } = await halted(kinds.split(' '), 'two\nlines', where);
    expect((await cli('doctor')).stdout.includes('--outputs')).toBe(where === 'output');
    await paste(words);
    expect(await results()).toEqual(kinds.split(' ').map(() => ({ outcome: 'done', value })));
  },
);

test('the `ls entities` command that `doctor` suggests lists the halted entities beyond its error groups', async () => {
  const { cluster, paste } = await started();
  const machine = sequence<{ text: string }>()
    .step('load', ({ input }) => Promise.reject(new Error(input.text)), { retries: 0 })
    .done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
  for (const key of 'abcdefghijklmnopqrstu') await jobs.create(key, { text: key.repeat(3) });
  expect(await paste('ls entities')).toContain('uuu');
});

test('the commands that `doctor` suggests for a failing step, a dead letter, a paused limit and a paused schedule work in a shell', async () => {
  const { cluster, cli, paste } = await started();
  const options = {
    limit: limit('mail', { concurrency: 1 }),
    minDelayMs: 600_000,
    maxDelayMs: 600_000,
  };
  const machine = sequence()
    .step('send', () => Promise.reject(new Error('503')), options)
    .done();
  const mails = entities(
    cluster,
    defineKind({ name: 'mails', machine, schedule: cron('0 3 29 2 *', 'UTC') }),
  );
  await (await mails.create("o'neil $1")).post({ type: 'unknown' } as never);
  expect(await paste('show')).toContain('503');
  expect(await paste('ls dead-letters')).toContain("o'neil $1");
  await cli('pause', 'mail');
  await cli('send', 'mails.schedule/main', 'pause');
  await paste('resume mail');
  await paste('main resume');
  await expect.poll(async () => (await cli('doctor')).stdout).not.toContain('paused');
});

test('the `retry --restart` command that `doctor` suggests restarts a hanging invocation', async () => {
  const { cluster, paste } = await started();
  let calls = 0;
  const src = fromPromise(() => new Promise((resolve) => ++calls > 1 && resolve(1)));
  const machine = createMachine({
    initial: 'long call',
    states: {
      'long call': { invoke: { src, onDone: 'done' }, meta: { stuckAfterMs: 1 } },
      done: { type: 'final' },
    },
  });
  const job = await entities(cluster, defineKind({ name: 'jobs', machine })).create('j');
  await paste('--restart');
  await job.result();
  expect(calls).toBe(2);
});

test('the `backfill` command that `doctor` suggests fills a feed that one node did not declare', async () => {
  const a = await started();
  const kind = { name: 'carts', machine: createMachine({}) };
  const old = entities(a.cluster, defineKind(kind));
  await old.create('c');
  const b = await started(a.store, 'b');
  await entities(b.cluster, defineKind({ ...kind, feeds: ['tax'] })).started;
  expect(await b.paste('backfill', () => old.stop())).toBe('1 entry added\n');
});

test('the `drop-feed` command that `doctor` suggests removes a feed that nobody consumes', async () => {
  const { cluster, paste } = await started();
  const kind = { name: 'carts', machine: createMachine({}) };
  const old = entities(cluster, defineKind({ ...kind, feeds: ['tax'] }));
  await old.create('c');
  await old.stop();
  const later = vi.spyOn(systemClock, 'wallNow').mockImplementation(() => Date.now() + 3_600_000);
  onTestFinished(() => later.mockRestore());
  await entities(cluster, defineKind(kind)).started;
  expect(await paste('drop-feed')).toBe('the feed has ended; 1 transition removed\n');
});
