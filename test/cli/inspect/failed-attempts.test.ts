/** Steps that fail and are retried, in `doctor`. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

async function doctorAfterTwoFailures(retries: number) {
  const send = step(() => Promise.reject(new Error('401 for token=abc')), {
    retries,
    minDelayMs: 300_000,
  });
  const machine = setup({ actors: { send } }).createMachine({
    initial: 'sending',
    states: { sending: { invoke: { src: 'send', onError: 'failed' } }, failed: {} },
  });
  const { cluster, id } = await LocalNode.start({ store: memoryStore() });
  const failed: string[] = [];
  cluster.events$.subscribe((event) => event.type === 'step.failed' && failed.push(event.entity));
  const mails = entities(cluster, defineKind({ name: 'mails', machine }));
  for (const key of ['m-1', 'm-2']) {
    await mails.create(key);
    await expect.poll(() => failed, { interval: 5 }).toContain(`mails/${key}`);
  }
  return (...flags: string[]) => callProgram(['doctor', ...flags], { CHARTMESH_SEEDS: id });
}

test('`doctor` names a step with failed attempts and its latest error, and exits with 1 only with `--strict`', async () => {
  const doctor = await doctorAfterTwoFailures(1);
  const { code, stdout } = await doctor();
  expect(stdout.replace(/\d+ s\b/g, 'N s').split('\n', 2)).toEqual([
    'mails: 2 failed attempts of the step send in the last N s; the latest, N s ago: 401 for token=[hidden] (mails/m-2)',
    '  Fix the cause if it persists. To see whether another attempt follows, run: chartmesh show mails/m-2',
  ]);
  expect(code).toBe(0);
  expect(await doctor('--strict')).toMatchObject({ code: 1 });
});

test('a last attempt whose error the machine handles is not reported as a problem', async () => {
  const doctor = await doctorAfterTwoFailures(0);
  expect(await doctor('--strict')).toMatchObject({ code: 0 });
});

test('`doctor` counts the last attempt of a retried call, but not a call that was never retried', async () => {
  const { cluster, id } = await LocalNode.start({ store: memoryStore() });
  const machine = sequence<{ retryable: boolean }>()
    .step(
      'send',
      ({ input, attempt }) => Promise.reject(Object.assign(new Error(`no ${attempt}`), input)),
      { retries: 2, minDelayMs: 1, maxDelayMs: 1, mayFail: 'always' },
    )
    .done();
  const mails = entities(cluster, defineKind({ name: 'mails', machine }));
  await (await mails.create('retried', { retryable: true })).result();
  await (await mails.create('refused', { retryable: false })).result();
  const { stdout } = await callProgram(['doctor'], { CHARTMESH_SEEDS: id });
  expect(stdout).toMatch(/3 failed attempts of the step send .* no 3 \(mails\/retried\)/);
});
