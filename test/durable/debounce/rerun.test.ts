import { describe, expect, test } from 'vitest';
import { start } from './debounce-machine.fixtures.ts';

const FAILED = { failed: true } as const;

/** The key `home` is stale with the input `broken`. */
async function staleKey() {
  const scene = await start({ quietMs: 1_000 }, { mayFail: 'always' });
  const { site, kind, job, post } = scene;
  await post({ text: 'broken' }, 1_500);
  const retryKey = () => site.run(site.of(kind).retry('home', FAILED));
  const retryJob = (key?: string) => site.run(site.of(job).retry(key, FAILED));
  return { ...scene, retryKey, retryJob, state: () => site.snapshot(kind, 'home') };
}

const refusal = (text: string) => ({
  reason: 'unexpected',
  delivered: 'no',
  message: expect.stringContaining(text),
});

describe('retry with failed: true', () => {
  test.for(['key', 'job'])('on the %s, it runs the latest input in a new job', async (target) => {
    const { sim, calls, jobs, retryKey, retryJob } = await staleKey();
    const [first] = await jobs();
    expect(await (target === 'key' ? retryKey() : retryJob(first?.key))).toBe(true);
    await sim.advance(2_000);
    expect(calls).toEqual(['broken', 'broken']);
    expect(await jobs()).toHaveLength(2);
  });

  test.for([
    ['waits', 0],
    ['is running', 2_000],
    ['has run', 20_000],
  ] as const)('it runs nothing if a newer input %s', async ([what, ms]) => {
    const { sim, calls, post, jobs, retryKey, retryJob } = await staleKey();
    const [first] = await jobs();
    await post({ text: 'newer', ms: 15_000 }, ms);
    const refused = refusal(`a newer input ${what}`);
    expect(await retryJob(first?.key)).toMatchObject(refused);
    expect(await retryKey()).toBe(false);
    await sim.advance(30_000);
    expect(calls).toEqual(['broken', 'newer']);
  });

  test('an older failed job does not run in place of a forgotten one', async () => {
    const { site, job, calls, post, jobs, retryKey, retryJob, state } = await staleKey();
    await post({ text: 'broken' }, 1_500);
    const [older, latest] = await jobs();
    await site.run(site.of(job).forget(latest?.key));
    const before = await state();
    expect(await retryKey()).toMatchObject(refusal('its latest job is gone'));
    expect(await retryJob(older?.key)).toMatchObject(refusal('a newer input has run'));
    expect(await state()).toMatchObject({ value: 'stale', context: before.context });
    expect(calls).toHaveLength(2);
  });

  test('the job of a deleted key is refused, also if the key is stale again', async () => {
    const { site, kind, calls, post, jobs, retryJob } = await staleKey();
    const [first] = await jobs();
    await site.run(site.of(kind).forget('home'));
    expect(await retryJob(first?.key)).toMatchObject(refusal('has been deleted'));
    await post({ text: 'broken' }, 1_500);
    expect(await retryJob(first?.key)).toMatchObject(refusal('has been deleted'));
    expect(calls).toHaveLength(2);
  });

  test('it finds a job during which a newer input waited and was cancelled', async () => {
    const { sim, key, calls, post, retryKey } = await staleKey();
    await post({ text: 'broken', ms: 10_000 }, 1_500);
    await post({ text: 'dropped' }, 3_000);
    await sim.settle(key().ask({ type: 'cancel' }));
    await sim.advance(10_000);
    expect(await retryKey()).toBe(true);
    await sim.advance(12_000);
    expect(calls).toEqual(['broken', 'broken', 'broken']);
  });

  test('it finds the job of a key that is too long to be part of a job key', async () => {
    const { site, sim, kind, calls } = await start({}, { mayFail: 'always' });
    const key = 'k'.repeat(1_020);
    await site.ask(kind, key, 'run', { input: { text: 'broken' } });
    expect(await site.run(site.of(kind).retry(key, FAILED))).toBe(true);
    await sim.advance(1_000);
    expect(calls).toEqual(['broken', 'broken']);
  });

  test('it resolves to false for a missing key, and for one that has not failed', async () => {
    const { site, kind, calls, post } = await start({});
    const retry = () => site.run(site.of(kind).retry('home', FAILED));
    expect(await retry()).toBe(false);
    await post({ text: 'a', ms: 5_000 }, 100);
    expect(await retry()).toBe(false);
    await post({ text: 'b' }, 10_000);
    expect([await retry(), calls]).toEqual([false, ['a', 'b']]);
  });
});

test('a key whose unfinished job is forgotten becomes stale', async () => {
  const { site, job, kind, post, jobs } = await start({});
  await post({ text: 'broken' }, 1_000);
  await site.run(site.of(job).forget((await jobs())[0]?.key));
  expect(await site.snapshot(kind, 'home')).toMatchObject({
    value: 'stale',
    context: { error: expect.stringContaining('was removed') },
  });
});

test('the error of a refused key does not quote a secret of the input', async () => {
  const { site, kind } = await start({});
  await site.ask(kind, 'home', 'run', { input: [{ password: 'must be an object' }] });
  const { value, context } = await site.snapshot(kind, 'home');
  expect([value, context.error]).toEqual(['refused', expect.stringContaining('[hidden]')]);
  expect(context.error).not.toContain('must be an object');
});
