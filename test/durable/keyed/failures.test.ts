import { describe, expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { type Call, failing, HOUR_MS, MINUTE_MS, range, startQueue } from './queue-site.ts';

const failsOne =
  (fields?: object) =>
  ({ input }: Call) => {
    if ([input].flat().includes(1)) throw failing(fields);
  };

describe('an item that fails', () => {
  test('blocks its key after its retries, which the log reports with the remedy', async () => {
    const { add, hooks, done, logged } = await startQueue({ retries: 1, run: failsOne() });
    await add('a', range(3), MINUTE_MS);
    const [first] = await hooks.items('a');
    expect(done).toEqual([0]);
    expect(await hooks.list({ in: 'blocked' })).toMatchObject([
      {
        key: 'a',
        context: { failure: { item: first?.id, attempts: 2, error: 'status 503' } },
      },
    ]);
    expect(logged.at(-1)).toMatch(/hooks\.queue\/a.*blocked.*resume\(\)/s);
  });

  test.each([
    ['with `mayFail`', { mayFail: true }, {}],
    ['with `retryable: false`', {}, { retryable: false }],
  ])('becomes a dead letter %s, and its key goes on', async (_, options, fields) => {
    const site = await startQueue({ retries: 1, ...options, run: failsOne(fields) });
    await site.add('a', range(3), MINUTE_MS);
    expect([site.done, await site.letters()]).toEqual([[0, 2], ['1 item_failed']]);
  });

  test('keeps its idempotency key when it is resent', async () => {
    const site = await startQueue({ run: failsOne({ retryable: false }) });
    await site.add('a', [1, 2]);
    await site.hooks.resend({ all: true });
    await site.sim.advance(1_000);
    const [first, second, third] = site.calls.map(({ key }) => key);
    expect([first === second, first === third]).toEqual([false, true]);
  });

  test('delays only its own key for `retryAfterMs`, also during a deploy', async () => {
    const site = await startQueue({
      run: ({ input, attempt }) =>
        input === 1 && attempt === 1 && Promise.reject(failing({ retryAfterMs: 2 * MINUTE_MS })),
    });
    await site.add('a', [1, 2]);
    await site.deploy();
    await site.add('b', [3], 100_000);
    expect(site.done).toEqual([3]);
    await site.sim.advance(20_000);
    expect(site.done).toEqual([3, 1, 2]);
  });

  test('for good still delays its key for `retryAfterMs`', async () => {
    const site = await startQueue({ run: failsOne({ retryable: false, retryAfterMs: MINUTE_MS }) });
    await site.add('a', [1, 2], 50_000);
    expect([site.done, await site.letters()]).toEqual([[], ['1 item_failed']]);
    await site.sim.advance(11_000);
    expect(site.done).toEqual([2]);
  });

  test('in a batch that is retried forever lets the items before it run', async () => {
    const site = await startQueue({
      batch: 3,
      retries: Infinity,
      maxDelayMs: 1_000,
      run: failsOne(),
    });
    await site.add('a', range(3), MINUTE_MS);
    expect(site.done).toEqual([[0]]);
  });

  test('by a timeout is aborted with an error that has its own key and attempt', async () => {
    const { add, calls } = await startQueue({ timeoutMs: 500, run: ({ takes }) => takes(9_000) });
    await add('a', [1], 2_500);
    const key = calls[0]?.key;
    expect(calls.map(({ signal }) => signal.reason)).toMatchObject(
      [1, 2].map((attempt) => ({ reason: 'timeout', key, attempt })),
    );
  });

  test('in a batch is found by running the items of that batch singly', async () => {
    const site = await startQueue({ batch: 3, run: failsOne({ retryable: false }) });
    await site.add('a', range(6));
    expect(site.done).toEqual([[0], [2], [3, 4, 5]]);
    expect(await site.letters()).toEqual(['1 item_failed']);
  });

  test.each([false, true])(
    'with mayFail: %s, has its secrets hidden in errors',
    async (mayFail) => {
      const run = () => Promise.reject(new Error('hunter2-secret is wrong'));
      const { add, hooks, logged } = await startQueue({ retries: 0, mayFail, run });
      await add('a', [{ password: 'hunter2-secret' }]);
      const shown = JSON.stringify([
        await hooks.list(),
        await hooks.items('a'),
        await hooks.deadLetters(),
        logged,
      ]);
      expect(shown).toContain('is wrong');
      expect(shown).not.toContain('hunter2');
    },
  );
});

describe('an item that may not run', () => {
  test('is a dead letter if the schema refuses it, while others get its output', async () => {
    const validate = (value: unknown) =>
      typeof value === 'number' ? { value: -value } : { issues: [{ message: 'not a number' }] };
    const site = await startQueue({
      schema: { '~standard': { version: 1, vendor: 't', validate } },
    });
    await site.add('a', [1, 'two', 3]);
    expect([site.done, await site.letters()]).toEqual([[-1, -3], ['two invalid']]);
  });

  test('expires while its key stays paused, on time and after a deploy', async () => {
    const { hooks, add, sim, deploy, letters, states } = await startQueue({
      expireAfterMs: HOUR_MS,
    });
    await hooks.pause('a');
    await add('a', range(600));
    await sim.skip(HOUR_MS / 2);
    await add('a', ['later']);
    await deploy();
    expect(await letters()).toEqual([]);
    await sim.skip(HOUR_MS / 2).then(() => sim.advance(MINUTE_MS));
    expect(await letters()).toEqual(range(600).map((input) => `${input} item_expired`));
    await sim.skip(HOUR_MS / 2).then(() => sim.advance(MINUTE_MS));
    expect([(await letters()).at(-1), await states()]).toEqual([
      'later item_expired',
      ['a paused'],
    ]);
  });

  test('expires during a longer `retryAfterMs`', async () => {
    const run = failsOne({ retryAfterMs: 100 * HOUR_MS });
    const site = await startQueue({ expireAfterMs: MINUTE_MS, run });
    await site.add('a', [1], 2 * MINUTE_MS);
    expect(await site.letters()).toEqual(['1 item_expired']);
  });

  test('stays a dead letter for `forgetAfterMs`', async () => {
    const forgetAfterMs = 20 * 24 * HOUR_MS;
    const site = await startQueue({ forgetAfterMs, run: failsOne({ retryable: false }) });
    await site.add('a', [1]);
    await site.sim.skip(forgetAfterMs - HOUR_MS).then(() => site.sim.advance(2 * MINUTE_MS));
    expect(await site.letters()).toHaveLength(1);
    await site.sim.skip(2 * HOUR_MS).then(() => site.sim.advance(2 * MINUTE_MS));
    expect(await site.letters()).toEqual([]);
  });
});

test('a function `limit` chooses by key, and blocks only a key for which it throws', async () => {
  const site = await startQueue({
    limit: ({ queueKey }) => {
      if (queueKey === 'unknown') throw new Error('no such plan');
      return limit(queueKey.slice(0, 4), { concurrency: 1 });
    },
    run: ({ takes }) => takes(10_000),
  });
  for (const key of ['unknown', 'free-1', 'free-2', 'paid-1']) await site.add(key, [key]);
  expect(site.calls.map(({ input }) => input)).toEqual(['free-1', 'paid-1']);
  expect(await site.hooks.list({ in: 'blocked' })).toMatchObject([
    { key: 'unknown', context: { failure: { error: expect.stringContaining('no such plan') } } },
  ]);
});
