import { test } from 'vitest';
import { expectGoals } from '../support/campaign.ts';

// Together these seeds cover each kind of scenario and fault. Each takes up to 20 CPU seconds.
for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 14]) {
  const name = `generated machines, workloads and faults of seed ${seed} agree with the reference model`;
  test(name, () => expectGoals('model/run.mjs', ['--seeds', `${seed}`]));
}

test.for([500_004, 103_000_010])(
  'with seed %i, a job from before the backlog counts towards the share of its node',
  (seed) => expectGoals('model/run.mjs', ['--seeds', `${seed}`, '--shares-only']),
);

test.for([84, 300_000_040])(
  'with seed %i, the permits of a dead node are free before the backlog begins',
  (seed) => expectGoals('model/run.mjs', ['--seeds', `${seed}`, '--shares-only']),
);

test('a burst of posts may outlast the default timeout while a slow store completes them in turn', () =>
  expectGoals('model/run.mjs', ['--seeds', '200000033']));
