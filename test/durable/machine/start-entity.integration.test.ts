import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence, startEntity, step } from '../../../src/machine.ts';
import { explore } from '../../../src/testing/index.ts';

test('in explore, a replacement after a fault has new idempotency keys', async () => {
  const jobs = defineKind({
    name: 'jobs',
    machine: sequence()
      .step('pay', () => '')
      .done(),
  });
  const entry = startEntity('jobs', () => ({ key: 'j', ifExists: 'replaceFinished' }));
  const retrier = setup({ actors: { check: step(async () => {}, { retries: 0 }) } }).createMachine({
    initial: 'started',
    states: {
      started: { entry, after: { 1e6: 'checking' } },
      checking: { invoke: { src: 'check', onDone: 'fine', onError: 'again' } },
      fine: { type: 'final' },
      again: { entry, type: 'final' },
    },
  });
  const chains = defineKind({ name: 'chains', machine: retrier });
  const keys = new Set();
  await explore(
    {
      kinds: [chains, jobs],
      steps: { check: () => {}, pay: ({ key }) => keys.add(key) && key },
      start: ({ of }) => of(chains).create('c'),
      atEnd: { done: ({ state }) => state(jobs, 'j')?.value === 'done' },
    },
    { faults: 1 },
  );
  expect([...keys]).toEqual(['jobs/j#1', 'jobs/j/2#1']);
});
