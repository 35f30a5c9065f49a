import { describe, expect, test } from 'vitest';
import { engines, upTo } from './checkpoints.fixtures.ts';
import { type Attempt, startJobs } from './jobs.ts';

describe.for(Object.entries(engines))('a step with checkpoints in %s', ([, attemptsOf]) => {
  const quick = { minDelayMs: 1, maxDelayMs: 1 };

  test('after 1,000 attempts, every failed attempt counts, even if it advances the checkpoint', async () => {
    expect(await attemptsOf(upTo(5_000), quick)).toHaveLength(1_010);
  });
});

describe('interrupted attempts', () => {
  test('crashes use up the retries of a step that streams its output from the beginning each time', async () => {
    const streaming = ({ attempt, report, takes }: Attempt) => {
      report(`answer ${attempt}`);
      return takes(50_000);
    };
    const { attempts, create, crash, stateOf } = await startJobs(streaming);
    await create('a');
    for (let count = 0; count < 12; count += 1) await crash('n1', 5_000);
    expect([attempts.length, (await stateOf('a'))?.value]).toEqual([11, 'failed']);
  });

  test.for(['crash', 'redeploy'] as const)(
    'a %s after the checkpoint has advanced resets the count of failed attempts',
    async (how) => {
      const jobs = await startJobs(
        ({ attempt, progress, report, takes }) => {
          if (attempt !== 10) throw new Error('503');
          report(Number(progress ?? 0) + 1);
          return takes(50_000);
        },
        { minDelayMs: 1, maxDelayMs: 1 },
      );
      await jobs.create('a');
      await jobs.sim.advance(3_000);
      await jobs[how]();
      await jobs.sim.advance(8_000);
      expect(jobs.attempts).toHaveLength(21);
    },
  );
});
