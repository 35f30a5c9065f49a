/** A kind with a job of each status, for the tests of the console's queue. */
import { expect } from 'vitest';
import { defineKind, entities } from '../../src/durable/index.ts';
import { limit, type StepArgs, sequence } from '../../src/machine.ts';

type Photo = { how: string; token: string };

function resize({ input, report, signal }: StepArgs<Photo>): unknown {
  if (input.how === 'done') return undefined;
  if (input.how === 'delayed') throw new Error(`503 for ${input.token}`);
  if (input.how === 'failed')
    throw Object.assign(new Error(`<b>bad header</b> in ${input.token}`), { retryable: false });
  report({ percent: 40, token: input.token });
  return new Promise((_, reject) => signal.addEventListener('abort', reject));
}

const machine = sequence<Photo>()
  .step('resize', resize, {
    limit: limit('photos', { perNode: 1 }),
    mayFail: 'always',
    timeoutMs: 3_600_000,
    minDelayMs: 3_600_000,
    maxDelayMs: 3_600_000,
  })
  .done();

export async function openPhotoQueue(cluster: Parameters<typeof entities>[0]) {
  const kind = defineKind({
    name: 'photos',
    machine,
    handOverMs: 200,
    forgetAfterMs: 1_800_000,
    forgetSoonerMs: { done: 900_000 },
  });
  const photos = entities(cluster, kind);
  for (const how of ['done', 'failed', 'delayed', 'running', 'queued'] as const) {
    const job = await photos.create(how, { how, token: 'tok-12345678' });
    if (how === 'done' || how === 'failed') await job.result();
    else await expect.poll(() => photos.count({ status: how })).toBe(1);
  }
  return photos;
}
