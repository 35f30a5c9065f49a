/** Follows both remedies that the error of a job names after a rollback has removed its step. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { check, defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

/** Two jobs are in the removed step `notify`. A third one has halted for another reason. */
async function rolledBack() {
  const store = memoryStore();
  const { cluster, id } = await LocalNode.start({ store, guestsMayManage: true });
  const sent: string[] = [];
  const first = sequence<{ to: string }>().step(
    'send',
    ({ input }) => (input.to === 'nobody' ? Promise.reject(new Error('550')) : sent.push(input.to)),
    { retries: 0 },
  );
  const deploy = async (parts: { done(): AnyStateMachine }) => {
    const kind = defineKind({ name: 'mails', machine: parts.done() });
    const served = entities(cluster, kind, { ifServed: 'replace' });
    await served.started;
    return { kind, mails: served };
  };
  const broken = () => Promise.reject(new Error('a bug'));
  const backoff = { retries: 10_000, minDelayMs: 50, maxDelayMs: 50 };
  const { mails } = await deploy(first.step('notify', broken, backoff));
  for (const to of ['ada', 'bob', 'nobody']) await mails.create(to, { to });
  await expect
    .poll(() => mails.list())
    .toMatchObject([{ value: 'notify' }, { value: 'notify' }, {}]);
  const { kind } = await deploy(first);
  await expect.poll(() => mails.count({ status: 'halted' })).toBe(3);
  const [{ halted = '' } = {}] = await mails.list({ status: 'halted' });
  const states = async () => (await mails.list()).map(({ key, value }) => `${key}: ${value}`);
  return { id, store, kind, first, deploy, sent, states, error: String(halted) };
}

test('jobs in a removed step finish when it is deployed with an empty function, as the error and `check` advise', async () => {
  const { store, kind, first, deploy, sent, states, error } = await rolledBack();
  for (const advice of [error, JSON.stringify(await check(kind, { store }))]) {
    expect(advice).toContain('deploy the code with that part again, even with an empty function');
    expect(advice).not.toContain('NEW_PATH');
  }
  await deploy(first.step('notify', () => {}));
  await expect.poll(states).toEqual(['ada: done', 'bob: done', 'nobody: send']);
  expect(sent).toEqual(['ada', 'bob']);
});

test('the command that the error and the runbook name deletes only the jobs in the removed step', async () => {
  const { id, states, error } = await rolledBack();
  const cause = /`chartmesh forget KIND --halted --cause "(.+?)"`/.exec(error)?.[1] ?? '';
  const runbook = new URL('../../../docs/production/runbook.md', import.meta.url);
  expect(readFileSync(runbook, 'utf8')).toContain(`forget mails --halted --cause "${cause}"`);
  const args = ['forget', 'mails', '--halted', '--cause', cause, '--yes', '--seed', id];
  expect(await callProgram(args)).toMatchObject({ code: 0 });
  expect(await states()).toEqual(['nobody: send']);
});
