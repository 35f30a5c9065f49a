/** The table of `limit()`, which is created on first use. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LIMIT_SCHEMA } from '../../../../src/durable/store/postgres/limit-schema.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const FILE = readFileSync(new URL('../../../../sql/postgres-limits.sql', import.meta.url), 'utf8');
const SWAP = { name: 'mail', was: null, tag: 1, body: Buffer.of(1) };

test('sql/postgres-limits.sql equals the schema that nodes create for limits', () => {
  expect(FILE).toBe(LIMIT_SCHEMA);
});

describePostgres('the table of limits in PostgreSQL', () => {
  const lab = usePostgres();

  test("is created without an error in the server's log", async () => {
    const database = await lab.database();
    const session = await lab.open(database);
    // Two failing statements mark the part of the log that belongs to this test.
    await expect(lab.sql(database, 'select first_use')).rejects.toThrow('does not exist');
    expect(await session.swapLimit(SWAP)).toMatchObject({ tag: 1 });
    await expect(lab.sql(database, 'select last_use')).rejects.toThrow('does not exist');
    await expect.poll(() => lab.server.log).toContain('"last_use"');
    const log = lab.server.log.slice(lab.server.log.indexOf('"first_use"'));
    expect(log.match(/(?<=ERROR: +)\w+ "\w+"/g)).toEqual(['column "last_use"']);
  });

  test('is created again after the restore of a backup without it', async () => {
    const database = await lab.database();
    const session = await lab.open(database);
    await session.swapLimit(SWAP);
    await lab.sql(database, 'drop table chartmesh_limit');
    expect(await session.swapLimit({ ...SWAP, tag: 2 })).toMatchObject({ tag: 2 });
  });

  test('is created by many nodes at the same moment', async () => {
    const database = await lab.database();
    const sessions = await Promise.all([1, 2, 3].map(() => lab.open(database)));
    const rows = await Promise.all(sessions.map((session) => session.swapLimit(SWAP)));
    expect(rows.map(({ tag }) => tag)).toEqual([1, 1, 1]);
  });

  test('a role that may not create it is referred to the SQL file, which grants its rights', async () => {
    const database = await lab.database();
    const user = await lab.role();
    await lab.open(database);
    await lab.sql(
      database,
      `grant select, insert, update, delete on all tables in schema public to ${user}`,
    );
    const session = await lab.open({ ...database, user });
    await expect(session.readLimit('mail')).rejects.toMatchObject({
      code: 'STORE_SETUP',
      hint: expect.stringContaining('chartmesh/sql/postgres-limits.sql'),
    });
    await lab.sql(database, FILE);
    await lab.sql(database, FILE);
    expect(await session.swapLimit(SWAP)).toMatchObject({ tag: 1 });
  });
});
