import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { postgresStore } from '../../../../src/durable/index.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';

/** Like PostgreSQL 13, the server then refuses the store's triggers with a syntax error. */
const AS_VERSION_13 = `
create function refuse() returns event_trigger language plpgsql as 'begin raise syntax_error; end';
create event trigger old on ddl_command_start when tag in ('CREATE TRIGGER') execute function refuse();
create function current_setting(text) returns text language sql
  return case $1 when 'server_version_num' then '130022' else pg_catalog.current_setting($1) end;
alter role current_user set search_path = public, pg_catalog`;

describePostgres('a server before PostgreSQL 14', () => {
  test('is refused with the minimum version', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    await server.tool('psql', ['-c', AS_VERSION_13]);
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    await expect(postgresStore(pool).open('default', systemClock)).rejects.toThrow(
      'need PostgreSQL 14 or later, and the server has version 13',
    );
  });
});
