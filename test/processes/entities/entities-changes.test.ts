import { test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { describeSqlite } from '../../support/sqlite.ts';

describePostgres('entities of real processes, on PostgreSQL', () => {
  test('a process frozen between a write and its effects leaves them to its successor', async () => {
    await expectGoals('entities/frozen.mjs');
  });

  test('a deploy raises the version and is rolled back, and no event is lost', {
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/versions.mjs', [], 200_000);
  });

  test('deploys that send a new event lose none, and a rollback reports the rest', {
    tags: 'full',
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/new-events.mjs', [], 280_000);
  });

  test('children give their output or are cancelled, through a kill and a deploy', async () => {
    await expectGoals('entities/children.mjs', ['--orders', '40', '--nodes', '1']);
  });

  test('no atMostOnce call is made twice, through a kill, a long pause and a deploy', {
    tags: 'full',
    timeout: 300_000,
  }, async () => {
    await expectGoals('entities/at-most-once.mjs', ['--calls', '400'], 280_000);
  });
});

describeSqlite('entities of real processes, on SQLite', () => {
  test('every event and delay comes once and in order while nodes die and freeze, and the file is locked', {
    tags: 'full',
  }, async () => {
    const faults = 'kill,freeze,store';
    await expectGoals('entities/run.mjs', [
      ...['--seconds', '5', '--busy', '--faults', faults],
      ...['--store', 'sqlite'],
    ]);
  });
});
