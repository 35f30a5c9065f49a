import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { countingDeploys } from './counting-deploys.ts';
import { describeLastRelease } from './release.ts';

describeLastRelease('a singleton and rooms under calls', () => {
  test('keep every event during a rolling deploy and its rollback', async () => {
    const builds = ([LAST_RELEASE, 'today', LAST_RELEASE] as const).flatMap((one) => [
      one,
      one,
      one,
    ]);
    const slot = { config: { host: '127.0.0.1', port: 0 } };
    const { faults, events, runs } = await countingDeploys(builds, [slot]);
    expect(faults).toEqual([]);
    expect(events).toBeGreaterThanOrEqual(9 * 25);
    expect(runs).toBeGreaterThanOrEqual(3);
  });
});
