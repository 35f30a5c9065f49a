/** Follows the documented way to give a copied database a new id. */

import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import { defineKind, entities, postgresStore } from '../../../../src/durable/index.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { serveTabs } from '../../entities/tabs.ts';
import { usePostgres } from './lab.ts';

const NEW_ID = blockOf('docs/reference/stores.md', 'update chartmesh_store');

const post = (n: number) => `insert into chartmesh_inbox (cluster, kind, key, event)
  values ('default', 'tabs', 'a', '{"type":"add","n":${n}}')`;

describePostgres('a copied database with a new id', () => {
  const lab = usePostgres();

  test.for([
    ['without rows delivers each message once', false, [1, 2]],
    ['with rows repeats the messages that waited', true, [1, 1, 2]],
  ] as const)(
    'when the copy and its original are both in use, a copy %s',
    async ([, hasRows, expected]) => {
      const original = await lab.database();
      const first = await serveTabs(postgresStore(lab.pool(original)));
      await first.tabs.create('a', { guest: 'ann' });
      await first.cluster.stop();
      await lab.sql(original, post(1));

      const copy = await lab.database(`template ${original.database}`);
      const tables = await lab.sql(copy, 'select relname from pg_stat_user_tables');
      if (!hasRows) await lab.sql(copy, `truncate ${tables.join()}`);
      await lab.sql(copy, NEW_ID);
      await lab.sql(copy, post(2));

      const { cluster, items } = await serveTabs(postgresStore(lab.pool(original)));
      lab.atEnd(() => cluster.stop());
      const other = defineKind({ name: 'other', machine: createMachine({}) });
      await entities(cluster, other, { store: postgresStore(lab.pool(copy)) }).started;
      await expect.poll(() => items('a')).toEqual(expected);
    },
  );
});
