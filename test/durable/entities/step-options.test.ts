/** Progress, `retryAfterMs` and a step's own key, in entities of simulated nodes. */
import { describe, expect, test } from 'vitest';
import { startJobs } from './jobs.ts';
import { importing } from './step-options.fixtures.ts';

describe('the progress that a step reports', () => {
  test('is stored at most once per reportMs, and shown in the snapshot', async () => {
    const { sim, statements, create, stateOf } = await startJobs(importing(100), {
      reportMs: 2_050,
    });
    await create('a');
    statements.length = 0;
    await sim.advance(5_000);
    expect(statements).toEqual(['write a', 'write a']);
    expect((await stateOf('a'))?.steps).toEqual([
      {
        id: 'work',
        name: 'work',
        key: expect.any(String),
        status: 'running',
        attempt: 1,
        lastError: null,
        retryAt: null,
        progress: 42,
      },
    ]);
  });

  test('is kept if the attempt throws right after reporting it, and that attempt still counts against `retries`', async () => {
    const { sim, attempts, create, stateOf } = await startJobs(
      ({ report, attempt }) => {
        report({ page: attempt });
        throw new Error('503');
      },
      { retries: 2 },
    );
    await create('a');
    await sim.advance(5_000);
    expect(attempts.map(({ progress }) => progress)).toEqual([undefined, { page: 1 }, { page: 2 }]);
    expect((await stateOf('a'))?.value).toBe('failed');
  });

  test('is ignored if it comes from an attempt that has timed out and been replaced', async () => {
    const { sim, attempts, create, stateOf } = await startJobs(() => new Promise(() => {}), {
      timeoutMs: 5_000,
    });
    await create('a');
    await sim.advance(6_500);
    attempts[1]?.report('new');
    attempts[0]?.report('old');
    await sim.advance(2_000);
    expect((await stateOf('a'))?.steps).toMatchObject([{ progress: 'new' }]);
  });

  test('is copied, and refused if it cannot be stored', async () => {
    const { sim, attempts, create, stateOf } = await startJobs(({ takes }) => takes(50_000));
    await create('a');
    await sim.advance(10);
    const progress = { rows: [1] };
    attempts[0]?.report(progress);
    progress.rows.push(2);
    expect(() => attempts[0]?.report({ next: () => {} })).toThrow(/next/);
    expect(() => attempts[0]?.report('x'.repeat(2 ** 21))).toThrow(/cannot be stored/);
    await sim.advance(1_100);
    expect((await stateOf('a'))?.steps).toMatchObject([{ progress: { rows: [1] } }]);
  });
});

test.each([
  [15_000, 15_000],
  [10, 1_000],
  [Number.NaN, 1_000],
])(
  'after an error with `retryAfterMs: %d`, the retry waits for %d ms, even across a crash',
  async (given, ms) => {
    const { sim, attempts, create, crash } = await startJobs(({ attempt }) => {
      if (attempt === 1) throw Object.assign(new Error('429'), { retryAfterMs: given });
    });
    await create('a');
    await sim.advance(10);
    if (ms > 5_000) await crash();
    await sim.advance(ms);
    expect((attempts[1]?.at ?? 0) - (attempts[0]?.at ?? 0)).toBeCloseTo(ms, -2);
  },
);

describe('the `key` option of a step', () => {
  test('gives the same key when the machine enters the state again', async () => {
    const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(50_000), {
      key: ({ input }) => `charge-${input}`,
    });
    await create('a');
    for (const type of ['cancel', 'again']) await sim.settle(jobs().get('a').ask({ type }));
    await sim.advance(10);
    expect(attempts.map(({ key }) => key)).toEqual(['charge-a', 'charge-a']);
  });

  test('fails the step without an attempt if it returns no string', async () => {
    const { attempts, create, stateOf } = await startJobs(() => {}, {
      key: () => undefined as never,
    });
    await create('a');
    expect(await stateOf('a')).toMatchObject({
      value: 'failed',
      context: { error: expect.stringContaining('the key of a step must be a string') },
    });
    expect(attempts).toEqual([]);
  });
});

describe('retry with resetAttempts', () => {
  const failing = () => Promise.reject(new Error('503'));
  const quick = { retries: 2, minDelayMs: 100 };

  test('gives the step of a halted entity all its retries again, under its key', async () => {
    const { sim, attempts, create, jobs } = await startJobs(failing, { ...quick, halts: true });
    await create('a');
    await sim.advance(1_000);
    await sim.settle(jobs().retry('a', { resetAttempts: true }));
    await sim.advance(5_000);
    expect(attempts.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(new Set(attempts.map(({ key }) => key)).size).toBe(1);
  });

  test('also applies to a step in its backoff', async () => {
    const { sim, attempts, create, jobs } = await startJobs(failing, quick);
    await create('a');
    await sim.advance(150);
    await sim.settle(jobs().retry('a', { resetAttempts: true }));
    await sim.advance(5_000);
    expect(attempts.length).toBe(5);
  });
});
