import { describe, expect, test } from 'vitest';
import { startJobs } from './jobs.ts';
import { importing } from './step-options.fixtures.ts';

describe('the progress that a step reports', () => {
  test('keeps crashes from using up the attempts of a step, as long as it advances', async () => {
    const { sim, attempts, create, crash, stateOf } = await startJobs(importing(700), {
      retries: 0,
    });
    await create('a');
    for (let count = 0; count < 12; count += 1) await crash('n1', 5_000);
    await sim.advance(40_000);
    expect([attempts.length, (await stateOf('a'))?.value]).toEqual([13, 'done']);
  });

  test('does not keep crashes from using up the attempts of a step if it stays the same', async () => {
    const { attempts, create, crash, stateOf } = await startJobs(
      ({ progress, report, takes }) => {
        report(progress ?? { page: 1 });
        return takes(50_000);
      },
      { retries: 0 },
    );
    await create('a');
    for (let count = 0; count < 12; count += 1) await crash('n1', 5_000);
    expect([attempts.length, (await stateOf('a'))?.value]).toEqual([11, 'failed']);
  });

  test('survives a hand-over, also when the abort listener reports it', async () => {
    const { attempts, create, redeploy } = await startJobs(
      ({ report, signal, takes }) => {
        signal.addEventListener('abort', () => report('last'));
        return takes(50_000);
      },
      { reportMs: 60_000 },
    );
    await create('a');
    await redeploy();
    expect(attempts[1]?.progress).toBe('last');
  });
});
