import { describe, expect, onTestFinished, test } from 'vitest';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { limit } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';
import { openShop } from '../../cli/shop.ts';
import { hanging } from './hung.fixtures.ts';

describe.each([
  ['its concurrency', { concurrency: 1 }],
  ['the limit images', { limit: limit('images', { concurrency: 1 }) }],
])('a hung attempt under %s', (owner, limited) => {
  test('is reported by doctor until it ends', async () => {
    const { calls, kind } = hanging({ ...limited, timeoutMs: 1 });
    const { node, cli } = await openShop();
    const jobs = entities(node.cluster, kind, { store: memoryStore() });
    await jobs.create('a');
    await expect.poll(() => calls).toHaveLength(1);
    await jobs.forget('a');
    const report = `step resize hold 1 of the permits of ${owner}\n.* jobs/a\n.*releaseAfterMs.*\nonly warnings`;
    await expect
      .poll(() => cli('doctor'))
      .toMatchObject({ code: 0, stdout: expect.stringMatching(report) });
    calls[0]?.();
    expect((await cli('doctor')).stdout).not.toContain('hung');
  });
});

test.each([
  ['within its timeout', { concurrency: 1 }],
  [
    'under a mere rate',
    { limit: limit('rate', { rate: { count: 9, perMs: 1_000 } }), timeoutMs: 1 },
  ],
  ['that has lost its permit', { concurrency: 1, timeoutMs: 1, releaseAfterMs: 0 }],
])('doctor does not report an attempt %s', async (_, options) => {
  const { calls, kind } = hanging({ ...options, retries: 0 });
  const { node, cli } = await openShop();
  const jobs = entities(node.cluster, kind, { store: memoryStore() });
  await jobs.create('a');
  await expect.poll(() => calls).toHaveLength(1);
  await jobs.forget('a');
  expect((await cli('doctor')).stdout).not.toContain('hung');
});

test('`result()` in `testEntities` waits until `releaseAfterMs` has freed the permit of a hung attempt', async () => {
  const { kind, run } = hanging({ concurrency: 1, timeoutMs: 1_000, releaseAfterMs: 300_000 });
  const resize = ({ attempt }: { attempt: number }) => (attempt === 1 ? run() : undefined);
  const { of, dispose } = await testEntities({ kinds: [kind], steps: { resize } });
  onTestFinished(dispose);
  const job = await of(kind).create('a');
  await job.result();
  expect(await job.snapshot()).toMatchObject({ status: 'done' });
});
