import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import type { Batch } from '../../../src/console/protocol/actions.ts';
import type { InstanceView, MachineView, Overview } from '../../../src/console/protocol/views.ts';
import { debounced, defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const FAILED = { machine: 'entity:faxes', state: 'sequence.failed' };

/** `f1` and `f2` fail with 503, and `f3` with 401. `f4` fails in an `atMostOnce` step. */
async function failedFaxes() {
  const config = { store: memoryStore(), guestsMayManage: true, secretNames: ['line'] };
  const node = await LocalNode.start(config);
  const keys: string[] = [];
  const machine = sequence<{ status: number; line: string }>()
    .step(
      'dial',
      ({ input: { status, line }, key, attempt }) => {
        keys.push(key);
        if (status >= 400 && attempt === 1) throw new Error(`${status} on ${line}`);
      },
      { mayFail: 'always', retries: 0 },
    )
    .step(
      'bill',
      ({ input }) => {
        if (input.status === 200) throw Object.assign(new Error('declined'), { retryable: false });
      },
      { mayFail: true, atMostOnce: true },
    )
    .done();
  const faxes = entities(node.cluster, defineKind({ name: 'faxes', machine }));
  for (const [key, status] of Object.entries({ f1: 503, f2: 503, f3: 401, f4: 200 }))
    await (await faxes.create(key, { status, line: 'night-line' })).result();
  const chart = createMachine({ initial: 'failed', states: { failed: { type: 'final' } } });
  await entities(node.cluster, defineKind({ name: 'exams', machine: chart })).create('e');
  const cli = (...args: string[]) => callProgram([...args, '--seed', node.id]);
  const done = async () => (await faxes.list({ in: 'done' })).map(({ key }) => key);
  return { cli, keys, done, ops: consoleOf(node.cluster) };
}

test('`ls entities --failed` prints the errors of failed jobs with secrets hidden', async () => {
  const { cli } = await failedFaxes();
  const ls = (...args: string[]) => cli('ls', 'entities', '--failed', ...args);
  const lines = (await ls('--json')).stdout.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { id: 'faxes/f1', halted: null, failure: 'dial: 503 on [hidden]' },
    { id: 'faxes/f2' },
    { id: 'faxes/f3' },
    { id: 'faxes/f4', failure: 'bill: declined' },
  ]);
  expect((await ls('--cause', 'night')).stdout).not.toContain('faxes');
  expect((await ls('--cause', '401')).stdout.match(/faxes\S+|dial.*/g)).toEqual([
    'faxes/f3',
    'dial: 401 on [hidden]',
  ]);
  expect((await ls('exams')).stderr).toContain('exams is not a sequence');
});

test('`retry --failed` retries the jobs with a given cause or a single job, and explains each refusal', async () => {
  const { cli, keys, done } = await failedFaxes();
  const typo = await cli('retry', 'faxes', '--failed', '--cause', '530', '--yes');
  expect(typo.stderr).toContain('Leave out --cause');
  await cli('retry', 'faxes', '--failed', '--cause', '503', '--yes');
  await expect.poll(done).toEqual(['f1', 'f2']);
  expect((await cli('retry', 'faxes/f3')).stderr).toContain('add --failed');
  expect(await cli('retry', 'faxes/f3', '--failed')).toMatchObject({ code: 0, stderr: '' });
  await expect.poll(done).toEqual(['f1', 'f2', 'f3']);
  expect((await cli('retry', 'faxes/f3', '--failed')).stderr).toContain('neither halted nor');
  const stdout = expect.stringMatching(/0 of 1 entity retried, 1 failed\n.*atMostOnce.*reopen/);
  expect(await cli('retry', '--failed', '--yes')).toMatchObject({ code: 1, stdout });
  expect([keys.length, new Set(keys).size]).toEqual([7, 4]);
});

test('`show` ends with the command that retries a failed job', async () => {
  const { cli, done } = await failedFaxes();
  const advice = async (id: string) =>
    /chartmesh (retry .*)\n$/.exec((await cli('show', id)).stdout)?.[1];
  expect(await advice('faxes/f1')).toBe('retry faxes/f1 --failed');
  await cli('retry', 'faxes/f1', '--failed');
  await expect.poll(done).toEqual(['f1']);
  expect([await advice('faxes/f1'), await advice('exams/e')]).toEqual([undefined, undefined]);
});

test('`doctor` and `ls` report failed jobs without failing `--strict`, until those jobs are deleted', async () => {
  const { cli } = await failedFaxes();
  for (const command of ['doctor', 'ls']) {
    const { code, stdout, stderr } = await cli(command, '--strict');
    expect(stdout + stderr).toMatch(/faxes: 4 failed; the latest, .* in dial: .*401 on \[hidden\]/);
    expect(code).toBe(0);
  }
  await cli('forget', 'faxes', '--failed', '--yes');
  await expect.poll(async () => (await cli('doctor')).stdout).not.toContain('faxes');
});

test('for the failed jobs of a debounced kind, `doctor` counts the stale keys', async () => {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const refuse = () => Promise.reject(new Error('offline'));
  const machine = sequence<object>()
    .step('index', refuse, { mayFail: 'always', retries: 0 })
    .done();
  const kind = defineKind({ name: 'index', machine, forgetAfterMs: 86_400_000 });
  entities(node.cluster, kind);
  await entities(node.cluster, debounced(kind)).get('home').post({ type: 'run', input: {} });
  const cli = async (...args: string[]) => (await callProgram([...args, '--seed', node.id])).stdout;

  const listing = 'ls entities index.debounced --state stale';
  await expect.poll(() => cli('doctor')).toContain('1 debounced key is stale');
  const advice = await cli('doctor');
  expect(advice).toContain(`List the keys with \`chartmesh ${listing}\`. If the job of a key is`);
  expect(advice).toContain('chartmesh retry index.debounced --failed');
  await expect.poll(() => cli(...listing.split(' '))).toContain('index.debounced/home');
  for (const args of [['index.debounced', '--state', 'stale', '--yes'], ['index.debounced/home']]) {
    const { stderr } = await callProgram(['retry', ...args, '--seed', node.id]);
    expect(stderr).toMatch(/stale key.* --failed/);
  }
});

test('the report of failed jobs survives a restart, and omits kinds whose steps allow only definite failures', async () => {
  const store = memoryStore();
  const decline = () => Promise.reject(Object.assign(new Error('no'), { retryable: false }));
  const kinds = Object.entries({ faxes: 'always', cards: true } as const).map(([name, mayFail]) =>
    defineKind({ name, machine: sequence().step('call', decline, { mayFail }).done() }),
  );
  const before = await LocalNode.start({ store });
  for (const kind of kinds) await (await entities(before.cluster, kind).create('a')).result();
  await before.cluster.stop();

  const after = await LocalNode.start({ store });
  for (const kind of kinds) await entities(after.cluster, kind).started;
  const { code, stdout } = await callProgram(['doctor', '--strict', '--seed', after.id]);
  expect([code, stdout.match(/^\w+: .*/gm)]).toEqual([0, ['faxes: 1 failed']]);
  const { problems } = await consoleOf(after.cluster).view<Overview>('overview');
  expect(problems).toMatchObject([{ kind: 'failed', place: FAILED }]);
});

test('the console groups failed jobs by cause, and can retry a group or a single job', async () => {
  const { ops, done } = await failedFaxes();
  const problems = async () => (await ops.view<MachineView>('machine', FAILED)).problems;
  await expect
    .poll(async () => (await problems()).map(({ title }) => title))
    .toEqual([
      'faxes: 2 failed in dial: 503 on [hidden]',
      'faxes: 1 failed in dial: 401 on [hidden]',
      'faxes: 1 failed in bill: declined',
    ]);
  expect((await ops.view<Overview>('overview')).problems).toMatchObject([
    {
      title: 'faxes: 4 failed',
      detail: expect.stringContaining('401 on [hidden]'),
      place: FAILED,
    },
  ]);
  const place = (await problems())[0]?.place ?? {};
  const body = { ...(await ops.api<Batch>('keys', place)), failed: true };
  expect(await ops.api('retry-many', place, { body })).toMatchObject({ done: 2 });
  const job = (key: string) => ({ machine: FAILED.machine, key });
  expect((await ops.view<InstanceView>('instance', job('f3'))).failure).toBe(
    'dial: 401 on [hidden]',
  );
  expect(await ops.api('retry', job('f3'), { body })).toEqual({ fate: 'wentOn' });
  expect(JSON.stringify(await ops.api('retry', job('f4'), { body }))).toContain('atMostOnce');
  await expect.poll(done).toEqual(['f1', 'f2', 'f3']);
});
