/**
 * Which failed attempts do not count against the retries because they advanced their checkpoint, in
 * an entity and in plain XState.
 */
import { describe, expect, test } from 'vitest';
import { engines, type Run, upTo } from './checkpoints.fixtures.ts';
import { startJobs } from './jobs.ts';

describe.for(Object.entries(engines))('a step with checkpoints in %s', ([, attemptsOf]) => {
  const quick = { minDelayMs: 1, maxDelayMs: 1 };

  test('the default retries are counted from the last attempt that advanced the checkpoint', async () => {
    expect(await attemptsOf(upTo(20), quick)).toHaveLength(30);
  });

  test('an attempt that advances the checkpoint resets the backoff', async () => {
    const times = await attemptsOf(upTo(8), { minDelayMs: 10, maxDelayMs: 320 });
    const gaps = times.slice(1).map((at, index) => at - (times[index] ?? 0));
    expect(Math.max(...gaps.slice(0, 8))).toBeLessThan(40);
    expect(gaps.at(-1)).toBeGreaterThan(200);
  });

  test('every failed attempt counts if `retries` is set, even to its default value', async () => {
    expect(await attemptsOf(upTo(20), { ...quick, retries: 10 })).toHaveLength(11);
  });

  test('every failed attempt counts if the step calls `report` but never reads `progress`', async () => {
    const run: Run = ({ attempt, report }) => report(`answer ${attempt}`);
    expect(await attemptsOf(run, quick)).toHaveLength(11);
  });

  const wrapped =
    (run: Run): Run =>
    (args) =>
      run({ ...args });

  test('every failed attempt counts if the step restarts a stream each time, even if a wrapper spreads its arguments', async () => {
    const run: Run = ({ attempt, report }) => {
      for (const words of [1, 10, 20]) report({ text: `word${attempt} `.repeat(words) });
    };
    expect(await attemptsOf(wrapped(run), quick)).toHaveLength(11);
  });

  test("attempts that advance the checkpoint do not use up retries, even if a wrapper spreads the step's arguments", async () => {
    expect(await attemptsOf(wrapped(upTo(20)), quick)).toHaveLength(30);
  });

  test('every failed attempt counts if the step restarts a short stream with constant fields, even if a wrapper spreads its arguments', async () => {
    const run: Run = ({ attempt, report }) => {
      for (const text of ['', `${attempt}`]) report({ id: 'a'.repeat(36), text });
    };
    expect(await attemptsOf(wrapped(run), quick)).toHaveLength(11);
  });

  test('every failed attempt counts if the step restarts a stream of plain strings, even if a wrapper spreads its arguments', async () => {
    const run: Run = ({ attempt, report }) => {
      for (const words of [1, 20]) report(`word${attempt} `.repeat(words));
    };
    expect(await attemptsOf(wrapped(run), quick)).toHaveLength(11);
  });

  test('a checkpoint that shrinks counts as progress if the step reads its fields, even if a wrapper spreads the arguments', async () => {
    const run: Run = (args) => {
      const { progress, report } = Object.assign(args, { ...args });
      const page = Math.min(20, (Object(progress).page ?? 0) + 1);
      for (const count of [0, 50]) report({ page, ids: Array(count).fill('id') });
    };
    expect(await attemptsOf(run, quick)).toHaveLength(30);
  });

  test('a checkpoint that shrinks counts as progress if a wrapper reads it before spreading the arguments', async () => {
    const run: Run = (args) => {
      const todo = Object(args.progress).todo ?? Array(20).fill('id');
      const { report } = { ...args };
      report({ todo: todo.slice(1) });
    };
    expect(await attemptsOf(run, quick)).toHaveLength(30);
  });

  test('a checkpoint that shrinks by any amount counts as progress if no wrapper spreads the arguments', async () => {
    const run: Run = ({ progress, report }) => {
      const page = Math.min(20, Number.parseInt(String(progress ?? 0), 10) + 1);
      report(`${page}`);
      report(`${page}: ${'row '.repeat(50)}`);
    };
    expect(await attemptsOf(run, quick)).toHaveLength(30);
  });

  test('a checkpoint that is changed in place counts as progress', async () => {
    const run: Run = ({ progress = new Set(), report }) => {
      const seen = progress as Set<number>;
      report(seen.add(Math.min(seen.size, 4)));
    };
    expect(await attemptsOf(run, quick)).toHaveLength(15);
  });

  test('with `atMostOnce`, every failed attempt counts, even if it advances the checkpoint', async () => {
    const run: Run = (args) => {
      upTo(20)(args);
      throw Object.assign(new Error('429'), { delivered: 'no' });
    };
    expect(await attemptsOf(run, { ...quick, atMostOnce: true })).toHaveLength(11);
  });
});

test('an attempt that ends at the checkpoint where it began has not advanced', async () => {
  const { sim, attempts, create } = await startJobs(
    async ({ progress, report, takes }) => {
      report('connecting');
      await takes(50);
      report(progress);
      throw new Error('503');
    },
    { minDelayMs: 1, maxDelayMs: 1, reportMs: 10 },
  );
  await create('a');
  await sim.advance(3_000);
  expect(attempts).toHaveLength(11);
});

test('a step whose attempts time out is retried as long as its checkpoint advances, and fails once it hangs', async () => {
  const { sim, attempts, create, stateOf } = await startJobs(
    async ({ progress, report, takes }) => {
      for (let page = Number(progress ?? 0); page < 30; page += 1) {
        await takes(100);
        report(page + 1);
      }
      await takes(50_000);
    },
    { timeoutMs: 250, minDelayMs: 1, maxDelayMs: 1 },
  );
  await create('a');
  await sim.advance(10_000);
  expect([attempts.length, (await stateOf('a'))?.value]).toEqual([25, 'failed']);
});
