/** A sequence whose step returns the result of a real database client. */
import { drizzle } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { Kysely, PostgresDialect } from 'kysely';
import { expect, test } from 'vitest';
import { defineKind } from '../../../../src/durable/index.ts';
import { sequence } from '../../../../src/machine.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { KindNode } from '../../entities/kind-node.ts';
import { usePostgres } from './lab.ts';

describePostgres('the result of a database client', () => {
  const lab = usePostgres();

  test("is stored as a step's result, but a query that was never executed halts the job", async () => {
    const pool = lab.pool(await lab.database());
    lab.atEnd(() => pool.end());
    await pool.query('create table audit (n int)');
    const kysely = new Kysely<{ audit: { n: number } }>({ dialect: new PostgresDialect({ pool }) });
    const query = kysely.insertInto('audit').values({ n: 3 });
    const results = [
      await pool.query('insert into audit values (1) returning n'),
      await drizzle(pool)
        .insert(pgTable('audit', { n: integer() }))
        .values({ n: 2 }),
      await query.executeTakeFirst(),
    ];
    const machine = sequence()
      .step('save', () => results)
      .step('forgotten', (): unknown => query)
      .done();
    const kind = defineKind({ name: 'jobs', machine });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'j');
    const { context, halted } = await site.snapshot(kind, 'j');
    expect(context.results.save).toMatchObject([
      { rowCount: 1, rows: [{ n: 1 }], fields: [{ name: 'n' }] },
      { rowCount: 1 },
      { numInsertedOrUpdatedRows: 1n },
    ]);
    expect(halted).toContain('context.results.forgotten');
    expect(site.troubles.join()).toContain('forgotten is a query that the step has not executed');
  });
});
