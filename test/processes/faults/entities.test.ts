import { test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';
import { describePostgres } from '../../support/postgres-server.ts';

// `test/processes/entities` has the campaigns that do not check speed.
describePostgres('entities of real processes, on PostgreSQL', () => {
  test('five nodes restart in turn under load: no ask fails', async () => {
    await expectGoals('entities/rolling.mjs', ['--rounds', '1'], 110_000);
  });

  test('a locked table does not exhaust connections, and no event is lost', async () => {
    await expectGoals('entities/locked.mjs');
  });
});
