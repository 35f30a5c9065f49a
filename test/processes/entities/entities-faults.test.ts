import { test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';
import { describePostgres } from '../../support/postgres-server.ts';

describePostgres('entities of real processes, on PostgreSQL', () => {
  test('every event and delay comes once and in order while nodes die, freeze and lose links, and the store crashes and loses replies', async () => {
    const faults = 'kill,freeze,cut,store,loss';
    await expectGoals('entities/run.mjs', ['--seconds', '5', '--busy', '--faults', faults]);
  });

  test('no effect runs twice when nodes are restarted as planned', async () => {
    await expectGoals('entities/run.mjs', ['--seconds', '8', '--busy', '--faults', 'leave']);
  });
});
