import { describe, expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { type Call, failing, HOUR_MS, MINUTE_MS, range, startQueue } from './queue-site.ts';

describe('the items of a queue', () => {
  test('run in the order of concurrent calls of add, over several inserts and pages', async () => {
    const { add, done, hooks } = await startQueue();
    await add('a', range(3_500), 10_000);
    expect(done).toEqual(range(3_500));
    expect(await hooks.backlog('a')).toEqual({ count: 0, isCapped: false, oldestAt: null });
  });

  test("of another key pass a burst, both in the producer and under the limit's one permit", async () => {
    const { unsettled, settle, sim, calls } = await startQueue({
      limit: limit('one', { concurrency: 1 }),
      run: ({ takes }) => takes(10),
    });
    const hooks = unsettled();
    let stored = 0;
    for (const input of range(5_000)) void hooks.add(input, { key: 'noisy' }).then(() => stored++);
    const storedBefore = await settle(hooks.add('small', { key: 'quiet' }).then(() => stored));
    await sim.advance(1_000);
    expect(storedBefore).toBe(1_000);
    expect(calls.findIndex(({ input }) => input === 'small')).toBeOneOf(range(11));
  });

  test('run once each if their worker is deployed in the middle of a backlog', async () => {
    const { add, deploy, sim, calls } = await startQueue({ run: ({ takes }) => takes(7) });
    await add('a', range(300), 500);
    await deploy();
    await sim.advance(5_000);
    expect(calls.map(({ input }) => input)).toEqual(range(300));
  });

  test('that have ended before a slow call are not repeated after a crash', async () => {
    const site = await startQueue({
      run: ({ input, attempt, takes }) => input === 3 && attempt === 1 && takes(30_000),
    });
    await site.add('a', range(5));
    site.sim.kill('n1');
    site.sim.start('n1');
    await site.sim.advance(MINUTE_MS);
    expect(site.calls.map(({ input }) => input)).toEqual([0, 1, 2, 3, 3, 4]);
    expect(site.calls[4]?.key).toBe(site.calls[3]?.key);
  });

  test('with the same `once` run once, even after their key has left the store', async () => {
    const { hooks, sim, done, letters, states } = await startQueue();
    for (const input of ['paid', 'paid']) await hooks.add(input, { key: 'a', once: 'e-1' });
    await sim.advance(1_000);
    for (const _ of range(2)) await sim.skip(HOUR_MS).then(() => sim.advance(10_000));
    expect(await states()).toEqual([]);
    for (const input of ['paid', 'other']) await hooks.add(input, { key: 'a', once: 'e-1' });
    await sim.advance(1_000);
    expect([done, await letters()]).toEqual([['paid'], ['other item_conflict']]);
  });

  test('are duplicates if they were added within `onceForMs`, however long they wait', async () => {
    const { hooks, add, sim, done } = await startQueue();
    await hooks.add('paid', { key: 'a', once: 'e-1' });
    await sim.advance(1_000);
    await hooks.pause('a');
    await add('a', range(300));
    await hooks.add('paid', { key: 'a', once: 'e-1' });
    for (const _ of range(3)) await sim.skip(26 * HOUR_MS).then(() => sim.advance(2 * MINUTE_MS));
    await hooks.add('paid again', { key: 'a', once: 'e-1' });
    await hooks.resume('a');
    await sim.advance(5_000);
    expect(done).toEqual(['paid', ...range(300), 'paid again']);
  });

  test('keep the dead letter of a reused `once` when the first item finishes', async () => {
    const { unsettled, settle, sim, letters } = await startQueue({
      run: ({ takes }) => takes(500),
    });
    await settle(Promise.all([1, 2].map((n) => unsettled().add(n, { key: 'a', once: 'e-1' }))));
    await sim.advance(5_000);
    expect(await letters()).toEqual(['2 item_conflict']);
  });

  test('that fill a read by themselves cause no further turns while one runs', async () => {
    const site = await startQueue({ perKey: 10, run: ({ takes }) => takes(20_000) });
    await site.add('a', Array(8).fill('x'.repeat(900_000)), 10_000);
    const [key] = await site.hooks.list();
    expect(Reflect.get(key?.context ?? {}, 'lastTurn')).toBeLessThan(30);
    await site.sim.advance(5 * MINUTE_MS);
    expect(site.done).toHaveLength(8);
  });

  test('are stored although the signal of another call in their insert is aborted', async () => {
    const { unsettled, settle, sim, done } = await startQueue();
    const controller = new AbortController();
    const adds = [{ signal: controller.signal }, {}].map((options, input) =>
      unsettled().add(input, { key: 'a', ...options }),
    );
    controller.abort();
    expect(await settle(Promise.allSettled(adds))).toMatchObject([
      { reason: { reason: 'cancelled', delivered: 'maybe' } },
      { status: 'fulfilled' },
    ]);
    await sim.advance(1_000);
    expect(done).toContain(1);
  });
});

describe('items without a key', () => {
  test('use the whole limit, and pass one that backs off', async () => {
    const site = await startQueue({
      limit: limit('mail', { concurrency: 4 }),
      retries: 1,
      minDelayMs: MINUTE_MS,
      run: ({ input, takes }) => (input === 0 ? Promise.reject(failing()) : takes(1_000)),
    });
    await site.add(null, range(41), 10_900);
    expect(site.done).toHaveLength(40);
    await site.sim.advance(MINUTE_MS);
    const failed = site.calls.filter(({ input }) => input === 0);
    expect(failed.map(({ attempt, key }) => [attempt, key])).toEqual(
      [1, 2].map((attempt) => [attempt, failed[0]?.key]),
    );
    expect(await site.letters()).toEqual(['0 item_failed']);
  });

  test('are retried as the same batch', async () => {
    const run = ({ attempt }: Call) => attempt === 1 && Promise.reject(failing());
    const { add, calls, done } = await startQueue({ batch: 10, run });
    await add(null, range(160), 5_000);
    expect([done.flat().length, calls.length]).toEqual([160, 32]);
  });

  test('keep the dead letter of a reused `once` when the first is added again', async () => {
    const run = ({ attempt }: Call) => attempt === 1 && Promise.reject(failing());
    const { hooks, sim, done, letters } = await startQueue({ run });
    for (const input of [1, 2, 1]) {
      await hooks.add(input, { once: 'm-1' });
      await sim.advance(5_000);
    }
    expect([done, await letters()]).toEqual([[1], ['2 item_conflict']]);
  });

  test('run when they are resent after they have expired in their backoff', async () => {
    const late = failing({ retryAfterMs: HOUR_MS });
    const run = (): unknown => site.calls.length === 1 && Promise.reject(late);
    const site = await startQueue({ expireAfterMs: 5 * MINUTE_MS, run });
    await site.add(null, ['mail'], 6 * MINUTE_MS);
    expect(await site.hooks.resend({ all: true })).toBe(1);
    await site.sim.advance(5_000);
    expect(site.done).toEqual(['mail']);
  });

  test('of a batch do not wait behind one that fails forever', async () => {
    const run = ({ input }: Call) => (input as number[]).includes(0) && Promise.reject(failing());
    const site = await startQueue({ batch: 10, retries: Infinity, maxDelayMs: 1_000, run });
    await site.add(null, range(160), MINUTE_MS);
    expect(site.done.flat()).toHaveLength(159);
  });

  test('are duplicates for `onceForMs` after a late retry, and not for longer', async () => {
    const late = failing({ retryAfterMs: 30 * HOUR_MS });
    const run = (): unknown => site.calls.length === 1 && Promise.reject(late);
    const site = await startQueue({ run });
    const counts = [];
    for (const hours of [26, 5, 22, 2, 1]) {
      await site.hooks.add('mail', { once: 'm-1' });
      await site.sim.advance(5_000);
      counts.push(site.done.length);
      await site.sim.skip(hours * HOUR_MS).then(() => site.sim.advance(2 * MINUTE_MS));
    }
    expect(counts).toEqual([0, 0, 1, 1, 2]);
  });

  test.each([
    ['run once if the first has succeeded on its retry', 1, 2],
    ['run again if the first has become a dead letter', 2, 3],
  ])('with the same `once` %s', async (_, failures, expected) => {
    const run = (): unknown => site.calls.length <= failures && Promise.reject(failing());
    const site = await startQueue({ retries: 1, run });
    for (const _ of range(3)) {
      await site.hooks.add('mail', { once: 'm-1' });
      await site.sim.advance(5_000);
    }
    expect([site.calls.length, site.done, await site.letters()]).toEqual([expected, ['mail'], []]);
  });
});
