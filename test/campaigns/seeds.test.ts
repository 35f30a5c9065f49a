import { expect, test } from 'vitest';
import { FIXED_SEEDS, playedRows, rangesOf } from '../../campaigns/seeds.mjs';
import { versionSeeds } from '../../harness/version-seeds.mjs';

test.for(['simulation', 'model', 'swarm', 'topics', 'moves', 'deploys', 'queues'] as const)(
  'the campaign %s plays as many seeds of the version as fixed ones, unless it is given a range',
  (campaign) => {
    const count = FIXED_SEEDS[campaign];
    expect(rangesOf(campaign)).toEqual([versionSeeds(count), [1, count]]);
    expect(rangesOf(campaign, [5, 7])).toEqual([[5, 7]]);
  },
);

test('a report counts new and fixed seeds separately, and fails if one was not played', () => {
  expect(playedRows([versionSeeds(2, '1.3.0'), [1, 2]], [103_000_001, 1, 2])).toEqual([
    { what: 'new seeds played', goal: '2', measured: '1', ok: false },
    { what: 'fixed seeds played', goal: '2', measured: '2', ok: true },
  ]);
});
