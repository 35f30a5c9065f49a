import { describe, test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';
import { describePostgres } from '../../support/postgres-server.ts';

describePostgres('entities of real processes, on PostgreSQL', () => {
  test('if a process freezes between storing a state and running its effects, the next owner runs them', async () => {
    await expectGoals('entities/frozen.mjs');
  });

  test('a deploy raises the version and is rolled back, and no event is lost', {
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/versions.mjs', [], 200_000);
  });

  test('no event is lost in deploys that introduce a new event type, and a rollback reports the events that it cannot run', {
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/new-events.mjs', [], 280_000);
  });

  test('child entities deliver their output or are cancelled, despite a kill and a deploy', async () => {
    await expectGoals('entities/children.mjs', ['--orders', '40', '--nodes', '1']);
  });

  test('no `atMostOnce` call is made twice, despite a kill, a long freeze and a deploy', {
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/at-most-once.mjs', ['--calls', '400'], 280_000);
  });
});

describe('entities of real processes, on SQLite', () => {
  test('every event and delay comes once and in order while nodes die and freeze, and the file is locked', async () => {
    const faults = 'kill,freeze,store';
    await expectGoals('entities/run.mjs', [
      ...['--seconds', '5', '--busy', '--faults', faults],
      ...['--store', 'sqlite'],
    ]);
  });
});
