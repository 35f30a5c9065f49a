/** `retry` and its options, as a program calls it. */
import { expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { readRequest, writeRequest } from '../../src/durable/routing/frames.ts';
import { EntityNodes } from './entities/entity-nodes.ts';

async function jobsThat(work: (signal: AbortSignal) => Promise<void>) {
  const machine = setup({
    actors: { work: fromPromise(({ signal }) => work(signal)) },
  }).createMachine({
    initial: 'working',
    states: { working: { invoke: { src: 'work', onDone: 'done' } }, done: {} },
  });
  const site = await EntityNodes.start(
    ({ name }) => (name === 'n1' ? [{ name: 'jobs', machine }] : []),
    2,
  );
  site.begin('jobs', 'a');
  await site.sim.advance(100);
  return { site, jobs: site.of('jobs', 'n2') };
}

test('`restart` aborts an invocation that hangs and runs it again', async () => {
  const signals: AbortSignal[] = [];
  const { site, jobs } = await jobsThat((signal) => new Promise(() => signals.push(signal)));
  expect(await site.outcome(jobs.retry('a', {}))).toBe(false);
  expect(await site.outcome(jobs.retry('a', { restart: true }))).toBe(true);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
});

test('`retry` resolves to whether it had an effect, with or without options', async () => {
  let failures = 2;
  const { site, jobs } = await jobsThat(async () => {
    if (failures-- > 0) throw new Error('503');
  });
  expect(await site.outcome(jobs.retry('a'))).toMatchObject({ reason: 'halted' });
  expect(await site.outcome(jobs.retry('a', { resetAttempts: true }))).toBe(true);
  expect(await site.outcome(Promise.all(['a'].map(jobs.retry)))).toEqual([false]);
});

test.each([
  [{ resetAttemps: true }, /resetAttemps.*resetAttempts/],
  [{ restart: 'yes' }, /restart must be true or false/],
  [{ tx: {} }, /does not accept `tx`/],
])('`retry` refuses %j', async (options, message) => {
  const { site, jobs } = await jobsThat(async () => {});
  expect(await site.outcome(jobs.retry('a', options as object))).toMatchObject({
    code: 'INVALID_ENTITY_OPTION',
    message: expect.stringMatching(message),
  });
});

test.each([true, false])(
  '`resetAttempts` travels as a request type of its own (restart: %s)',
  (restarts) => {
    const request = { type: 'retry', id: 'i', restarts, resetsAttempts: true } as const;
    const sequence = { channel: 1, series: 1, index: 1 };
    const frame = { kind: 'jobs', key: 'a', epoch: 1, sequence, timeoutMs: 9, isRepeated: false };
    const wire = writeRequest(1, 1, { ...frame, request });
    expect(wire[9]).toBe('resetAttempts');
    expect(readRequest(wire)).toEqual({ ...frame, request });
  },
);
