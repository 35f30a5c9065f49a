/** Large records are compressed with LZ4, unless the user has chosen a method. */
import type pg from 'pg';
import { expect, test } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import { describePgBouncer, describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { LIFE, read, usePostgres } from './lab.ts';

const body = Buffer.from('{"sku":"chair","cents":4200}'.repeat(4_000));

describePostgres('the compression of records', () => {
  const lab = usePostgres();

  /** Writes a record and reads it back. Returns the method that the server has used. */
  async function methodOn(options: pg.PoolConfig, afterOpening = 'select') {
    const session = await lab.owned(options);
    const asSuperuser = { database: options.database };
    await lab.sql(asSuperuser, afterOpening);
    await session.write({ ...newRecord(LIFE, 'a'), body });
    const stored = await read(session, 'a');
    expect(body.equals(stored.body ?? new Uint8Array())).toBe(true);
    const rows = await lab.sql(
      asSuperuser,
      'select pg_column_compression(body) from chartmesh_entity',
    );
    return rows.flat().join();
  }

  async function databaseOf(user: string) {
    return { ...(await lab.database(`owner ${user}`)), user };
  }

  test('is LZ4, also for a role without special privileges', async () => {
    expect(await methodOn(await databaseOf(await lab.role()))).toBe('lz4');
  });

  test('stays pglz for a column that has this method', async () => {
    const alter = 'alter table chartmesh_entity alter body set compression pglz';
    expect(await methodOn(await lab.database(), alter)).toBe('pglz');
  });

  test('stays pglz after the command that docs/reference/postgresql.md gives for that', async () => {
    await lab.sql({}, 'create role shop login');
    await lab.server.shell(blockOf('docs/reference/postgresql.md', 'default_toast_compression'));
    expect(await methodOn(await databaseOf('shop'))).toBe('pglz');
  });

  test('stays pglz if the role may not read the settings', async () => {
    const options = await databaseOf(await lab.role());
    await lab.sql({ database: options.database }, 'revoke all on pg_settings from public');
    expect(await methodOn(options)).toBe('pglz');
  });

  describePgBouncer('behind PgBouncer', () => {
    test('is LZ4, and other clients keep their setting', async () => {
      const options = { ...(await lab.server.startBouncer()), ...(await lab.database()) };
      expect(await methodOn(options)).toBe('lz4');
      expect(await lab.sql(options, 'show default_toast_compression')).toEqual([['pglz']]);
    });
  });
});
