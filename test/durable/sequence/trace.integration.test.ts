import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { explore } from '../../../src/testing/index.ts';

test('explore treats jobs that differ only in their trace as equal', async () => {
  const machine = sequence()
    .step('charge', () => {})
    .step('ship', () => {})
    .done();
  const kind = defineKind({ name: 'jobs', machine });
  const result = await explore(
    {
      kinds: [kind],
      steps: { charge: () => {}, ship: () => {} },
      start: ({ of }) => of(kind).create('j'),
      atEnd: { 'it is done': ({ state }) => state(kind, 'j')?.value === 'done' },
    },
    { faults: 2 },
  );
  expect(result).toMatchObject({ runs: 732, fallback: null });
});
