import { test } from 'vitest';
import { expectGoals } from '../support/campaign.ts';

// Together these seeds cover each kind of scenario and fault. Each test has only a few, to end in
// time.
test.each(['1..4', '5..8', '9..12', '14'])(
  'generated machines, workloads and faults of the seeds %s agree with the reference model',
  async (seeds) => {
    await expectGoals('model/run.mjs', ['--seeds', seeds]);
  },
);
