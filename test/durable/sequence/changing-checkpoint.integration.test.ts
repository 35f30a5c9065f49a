/** The warning about a step whose failed attempts all count as progress. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

/** Runs two jobs whose step fails this often, and returns the codes and texts of the warnings. */
async function warningsOf(failures: number, options = {}, stallsAt = 0) {
  const copy = ({ attempt, progress, report }: StepArgs<unknown>) => {
    report(attempt === stallsAt ? progress : Number(progress ?? 0) + 1);
    if (attempt <= failures) throw new Error('503');
  };
  const machine = sequence()
    .step('copy', copy, { minDelayMs: 500, maxDelayMs: 500, ...options })
    .done();
  // The node unloads the jobs during each backoff.
  const kind = defineKind({ name: 'jobs', machine, idleMs: 100 });
  const site = await KindNode.start([kind]);
  const warnings: string[] = [];
  site.sim.node('n1').cluster.events$.subscribe((event) => {
    if (event.type === 'entity.troubled') warnings.push(`${event.code} ${event.error}`);
  });
  for (const key of ['a', 'b']) await site.create(kind, key);
  await site.sim.advance((failures + 1) * 500);
  expect((await site.snapshot(kind, 'b')).value).toBe('done');
  return warnings;
}

test.each([20, 25])(
  'a step that fails %i times in a row, each time with a new checkpoint, causes one warning',
  async (failures) => {
    expect(await warningsOf(failures)).toEqual([
      expect.stringMatching(/^CHECKPOINT_ALWAYS_CHANGES .*'copy' has failed 20 times.*`retries`/),
    ]);
  },
);

test('no warning about checkpoints comes after only 19 failures, after a failure without progress in between, or with explicit `retries`', async () => {
  expect(await warningsOf(19)).toEqual([]);
  expect(await warningsOf(25, {}, 10)).toEqual([]);
  expect(await warningsOf(25, { retries: 30 })).toEqual([]);
});
