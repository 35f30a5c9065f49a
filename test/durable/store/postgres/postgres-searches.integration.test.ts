/** How many rows a page reads, whatever the planner's statistics say. */
import { expect, test } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { expectCounts, expectPage, fill, NARROW, ORDERS } from '../narrow-searches.ts';
import { LIFE, usePostgres } from './lab.ts';

const READ_ROWS = `
select sum(seq_tup_read + (
  select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid))
from pg_stat_user_tables t where relname in ('chartmesh_entity', 'chartmesh_field')`;

describePostgres('a page of a list reads the narrowest index', () => {
  const lab = usePostgres();

  test.each([
    ['with statistics of empty tables', ['vacuum analyze', fill('shop', 'jsonb')]],
    ['with true statistics', [fill('shop', 'jsonb'), 'vacuum analyze']],
  ])('when PostgreSQL plans its statements %s', async (_, steps) => {
    const database = await lab.database();
    await (await lab.owned(database)).close();
    for (const table of ['entity', 'field']) {
      await lab.sql(database, `alter table chartmesh_${table} set (autovacuum_enabled = off)`);
    }
    for (const step of steps) await lab.sql(database, step);
    const others = `select count(*) from pg_stat_activity where datname = '${database.database}'`;
    const rowsReadBy = async (work: (session: StoreSession) => Promise<void>) => {
      await expect.poll(() => lab.sql({}, others)).toEqual([['0']]);
      await lab.sql(database, 'select pg_stat_reset()');
      const session = await lab.open(database);
      await work(session);
      await session.close();
      // A server process has reported its statistics once it has ended.
      await expect.poll(() => lab.sql({}, others)).toEqual([['0']]);
      return Number((await lab.sql(database, READ_ROWS))[0]?.[0]);
    };
    for (const each of NARROW) {
      const rows = await rowsReadBy((session) => expectPage(session, each));
      expect(rows, each[0]).toSatisfy((read) => read >= 20 && read < ORDERS / 10);
    }
    expect(await rowsReadBy(expectCounts)).toBeLessThan(8 * ORDERS);
    const customer = (value: string) => [{ field: 'customer', value }];
    const index = { removed: customer('7'), added: customer('8') };
    const written = await rowsReadBy(async (session) => {
      const record = newRecord(LIFE, 'o100007', { was: 7, index, notesShape: true });
      expect(await session.write(record)).toBe(true);
      await session.noteShapes('orders', [], [{ shape: '1:', writer: '' }]);
      expect((await session.shapes('orders')).notes).toHaveLength(1);
      expect((await session.scanShapes('orders', 'o120000', 10)).reached).toBe('o120010');
    });
    expect(written).toBeLessThan(50);
  });
});
