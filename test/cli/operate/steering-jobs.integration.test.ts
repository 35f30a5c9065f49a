/** `retry --now`, `send cancel` and the trace, in the commands and in the console. */
import { expect, test } from 'vitest';
import type { InstanceView, MachineView } from '../../../src/console/protocol/views.ts';
import { defineKind, entities, limits, memoryStore } from '../../../src/durable/index.ts';
import { limit, type StepArgs, sequence } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const HOUR = 3_600_000;
const MAILS = { machine: 'entity:mails' };
const ABORT = '{"type":"cancel","abort":true}';
type Mail = { isFatal: boolean; token: string };

/** `m1` and `m2` are in a backoff, and `m3` is halted. Each second attempt succeeds. */
async function started() {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const sent: string[] = [];
  function send({ input, key, attempt }: StepArgs<Mail>) {
    const error = new Error(`503 for ${input.token}`);
    if (attempt === 1) throw Object.assign(error, { retryable: !input.isFatal });
    sent.push(String(key.split('/')[1]));
  }
  const options = { limit: limit('mail', { concurrency: 5 }), minDelayMs: HOUR, maxDelayMs: HOUR };
  const machine = sequence<Mail>().step('send', send, options).done();
  const mails = entities(node.cluster, defineKind({ name: 'mails', machine }));
  const add = (key: string) => mails.create(key, { isFatal: key === 'm3', token: 'open-sesame' });
  for (const key of ['m1', 'm2', 'm3']) await add(key);
  await expect.poll(() => mails.count({ status: 'delayed' })).toBe(2);
  await expect.poll(() => mails.count({ status: 'halted' })).toBe(1);
  const cli = (...args: string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id, USER: 'ada' });
  return { node, mails, add, sent: () => sent.toSorted(), cli, ops: consoleOf(node.cluster) };
}

test('`retry --now` runs a job that is in a backoff immediately, and a plain `retry` suggests that flag', async () => {
  const { cli, sent } = await started();
  expect((await cli('retry', 'mails/m1')).stderr).toMatch(/is not halted\n.*add --now/);
  const many = await cli('retry', 'mails', '--status', 'delayed', '--yes');
  expect([many.stderr, sent()]).toEqual([expect.stringContaining('add --now'), []]);
  expect(await cli('retry', 'mails/m1', '--now')).toMatchObject({ code: 0, stderr: '' });
  await expect.poll(sent).toEqual(['m1']);
});

test('a bulk `retry --now` skips halted jobs, unless `--halted` is given', async () => {
  const { cli, sent } = await started();
  const { stdout } = await cli('retry', 'mails', '--now', '--key-prefix', 'm', '--yes');
  expect(stdout).toContain('2 of 2 entities retried');
  await expect.poll(sent).toEqual(['m1', 'm2']);
  await cli('retry', 'mails', '--now', '--halted', '--yes');
  await expect.poll(sent).toEqual(['m1', 'm2', 'm3']);
});

test('--now is refused with another command or a conflicting flag', async () => {
  const { cli, mails } = await started();
  for (const flag of ['--restart', '--outputs=use', '--event=cancel']) {
    const stderr = expect.stringContaining('--now cannot be combined');
    expect(await cli('retry', 'mails/m1', '--now', flag)).toMatchObject({ code: 2, stderr });
  }
  expect(await cli('send', 'mails/m1', 'cancel', '--now')).toMatchObject({ code: 2 });
  expect(await mails.count({ status: 'delayed' })).toBe(2);
});

test('`show` prints the trace of a finished job, without its secrets', async () => {
  const { cli, mails } = await started();
  await mails.retry('m1', { now: true });
  await mails.get('m1').result();
  expect((await cli('show', 'mails/m1')).stdout).toMatch(
    /^trace: created .+ ago\n {2}send: 2 attempts; idempotency key: mails\/m1\/.{8}#1\n {4}attempt 1 failed .+ ago: Error: 503 for \[hidden\]\n {4}at send \(.*steering-jobs\.integration\.test\.ts:\d+:\d+\)$/m,
  );
  expect(JSON.parse((await cli('show', 'mails/m3', '--json')).stdout).trace).toMatchObject({
    steps: [{ name: 'send', attempts: 1, error: 'Error: 503 for [hidden]' }],
  });
});

test('`send cancel` names the jobs that continue because a step has begun, and exits with 0 even with `--strict`', async () => {
  const { node, cli, add } = await started();
  await limits(node.cluster).pause('mail');
  await add('m4');
  const cancel = (...args: string[]) =>
    cli('send', 'mails', ...args, '--status', 'active', '--yes', '--strict');
  expect(await cancel('cancel')).toMatchObject({
    code: 0,
    stdout: '3 of 3 entities done\n  2 not ended, because a step had begun: mails/m1, mails/m2\n',
    stderr: expect.stringMatching(/2 jobs continue.*\n.*"abort":true/),
  });
  expect(JSON.parse((await cancel('cancel', '--json')).stdout)).toMatchObject({ continuing: 2 });
  expect((await cli('send', 'mails/m1', 'cancel')).stderr).toContain('1 job continues');
  const { stdout } = await cli('show', 'mails/m1');
  expect(stdout).toContain(`chartmesh send mails/m1 '${ABORT}'`);
  expect(stdout).toMatch(/cancel received .* ago, from chartmesh:ada/);
  const aborted = await cancel(ABORT);
  expect(aborted.stdout).toBe('2 of 2 entities done\n');
  expect(aborted.stderr + (await cli('show', 'mails/m1')).stdout).not.toContain('continue');
});

test('`--status active` skips halted jobs, and `retry --event` aborts them without calling their step', async () => {
  const { cli, mails, sent } = await started();
  await cli('send', 'mails', ABORT, '--status', 'active', '--yes');
  expect(await mails.count({ status: 'halted' })).toBe(1);
  await cli('retry', 'mails', '--halted', '--event', ABORT, '--yes');
  expect([await mails.get('m3').result(), sent()]).toEqual([{ outcome: 'cancelled' }, []]);
  expect((await cli('show', 'mails/m3')).stdout).toMatch(/1 attempt;.*from chartmesh:ada/s);
});

test('the console\'s "run now" ends the backoff of a job, but never resumes a halted job', async () => {
  const { ops, sent } = await started();
  const runNow = (key: string) => ops.api('run-now', { ...MAILS, key }, { body: {} });
  expect([await runNow('m1'), await runNow('m1'), await runNow('m3')]).toEqual([
    { fate: 'wentOn' },
    { noEffect: 'No step of the entity is in a backoff now.' },
    { noEffect: 'The entity has halted meanwhile.' },
  ]);
  const body = { after: null, keys: ['m2', 'm3'] };
  expect(await ops.api('run-now-many', MAILS, { body })).toMatchObject({ done: 1, unmatched: 1 });
  await expect.poll(sent).toEqual(['m1', 'm2']);
});

test('the console reports the jobs that continue after a cancel, and shows their trace', async () => {
  const { ops } = await started();
  const [place, cancel] = [{ ...MAILS, key: 'm1' }, { type: 'cancel' }];
  expect(await ops.api('send', place, { body: { event: cancel, once: '1' } })).toEqual({
    remark: expect.stringContaining('has not ended'),
  });
  const body = { event: cancel, once: '2', after: null, keys: ['m1', 'm2'] };
  expect(await ops.api('send-many', MAILS, { body })).toMatchObject({ done: 2, continuing: 2 });
  expect(await ops.view<InstanceView>('instance', place)).toMatchObject({
    isCancelPending: true,
    trace: { cancel: { by: expect.any(String) }, steps: [{ error: 'Error: 503 for [hidden]' }] },
  });
});

test('`retry --now` for one job reports the outcome, also as JSON', async () => {
  const { cli } = await started();
  const { stdout } = await cli('retry', 'mails/m1', '--now');
  expect(stdout).toBe('mails/m1 is retried\nIt went on.\n');
  const asJson = await cli('retry', 'mails/m2', '--now', '--json');
  expect(JSON.parse(asJson.stdout)).toEqual({ entity: 'mails/m2', outcome: 'wentOn' });
});

test('delayed jobs are listed with their due times in the table, in JSON and in the console', async () => {
  const { mails, cli, ops } = await started();
  const due = (await mails.get('m1').snapshot())?.steps?.[0]?.retryAt;
  const list = ['ls', 'entities', 'mails', '--status', 'delayed', '--key-prefix', 'm1'];
  expect((await cli(...list)).stdout).toMatch(/ in [\d.]+ (min|h)/);
  const near = expect.closeTo(Number(due), -4);
  expect(JSON.parse((await cli(...list, '--json')).stdout).due).toEqual(near);
  for (const filter of [{}, { status: 'delayed' }, { sort: '@age' }]) {
    const { page } = await ops.view<MachineView>('machine', { ...MAILS, ...filter });
    expect(page).toMatchObject({
      rows: expect.arrayContaining([expect.objectContaining({ key: 'm1', due: near })]),
    });
  }
});
