import { test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';

test('two nodes that dial each other simultaneously end up with exactly one session, in 200 attempts', async () => {
  await expectGoals('races/run.mjs', ['--count', '200']);
});
