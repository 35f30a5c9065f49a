import { expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { openBank } from '../../console/views/bank.ts';

const errorOf = (lines: number) => `convert failed\n${'bad pixel\n'.repeat(lines)}disk is full`;
const machine = sequence<{ lines: number }>()
  .step('convert', ({ input }) => Promise.reject(new Error(errorOf(input.lines))), {
    retries: 0,
    mayFail: 'always',
  })
  .done();
const kind = defineKind({ name: 'photos', machine });

async function failedJob(node: string) {
  const { sim, cluster } = await openBank(2);
  entities(cluster, kind);
  const photos = entities<typeof kind>(sim.node(node).cluster, { name: 'photos' });
  const job = await sim.settle(photos.create('a', { lines: 70_000 }));
  expect(await sim.settle(job.result())).toMatchObject({ error: errorOf(70_000) });
  return { state: await sim.settle(job.snapshot()), items: await sim.settle(photos.list()) };
}

test.for(['n1', 'n2'])('read from %s, the long error of a failed job is whole', async (node) => {
  const { state, items } = await failedJob(node);
  const whole = { output: { error: errorOf(70_000) } };
  expect([state, ...items]).toMatchObject([whole, whole]);
});
