/**
 * The commands and recipes of docs/postgres.md. Its other claims have tests in the files beside.
 */
import { cpSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { timeoutForSizeMs } from '../../../../src/durable/store/storable.ts';
import { DURABLE } from '../../../../src/limits.ts';
import { blockOf } from '../../../readme/blocks.ts';
import { runProgram } from '../../../readme/run-program.ts';
import { freePort } from '../../../support/free-port.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { LIFE, read, SHARD, usePostgres } from './lab.ts';

const root = new URL('../../../../', import.meta.url);

test('the page has the limits of the store', () => {
  const page = readFileSync(new URL('docs/postgres.md', root), 'utf8').replace(/\s+/g, ' ');
  const { connectTimeoutMs, maxBodyBytes, slowStatementMs, upgradePauseMs } = DURABLE;
  expect(page).toContain(`the store allows ${connectTimeoutMs / 1_000} s`);
  expect(page).toContain(`up to ${maxBodyBytes / 2 ** 20} MiB each`);
  expect(page).toContain('one second, and 250 ms more for each MiB and for each 2,000 messages');
  expect([timeoutForSizeMs(0, 0), timeoutForSizeMs(2 ** 20, 2_000)]).toEqual([1_000, 1_500]);
  expect([slowStatementMs, upgradePauseMs]).toEqual([5_000, 1_000]);
});

describePostgres('docs/postgres.md', () => {
  const lab = usePostgres();
  const storeIn = (options: object) => postgresStore(lab.pool(options), { schema: 'chartmesh' });
  const shell = (script: string, { database }: { readonly database: string }) =>
    lab.server.shell(script, { PGDATABASE: database });

  test('has commands after which the program runs with a role that may create nothing', async () => {
    const database = await lab.database();
    const { host } = lab.server.options;
    cpSync(new URL('sql', root), `${host}/node_modules/chartmesh/sql`, { recursive: true });
    await lab.sql({}, 'create role shop login');
    await shell(blockOf('docs/postgres.md', 'grant usage'), database);
    const address = `postgres://shop@/${database.database}?host=${host}`;
    const program = runProgram(`process.env.DATABASE_URL = '${address}';
      ${blockOf('docs/postgres.md', 'postgresStore(')}
      import { Cluster } from 'chartmesh';
      import { entities } from 'chartmesh/durable';
      import { createMachine } from 'xstate';
      await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: ${await freePort()} });
      const machine = createMachine({ on: { touch: { actions: () => {} } } });
      await entities(Cluster, { name: 'orders', machine, store }).get('a').ask({ type: 'touch' });
      await Cluster.stop();`);
    expect(await program.exit(), program.log).toBe(0);
    expect(await lab.sql(database, 'select key from chartmesh.chartmesh_entity')).toEqual([['a']]);
  });

  test('has a backup, whose restore brings back the entities with all their work', async () => {
    const database = await lab.database();
    const commands = blockOf('docs/postgres.md', 'pg_restore');
    const [dump = '', restore = ''] = commands.split('\n');
    const before = await lab.owned(storeIn(database));
    const sent = [{ ...SHARD, key: 'b', once: null, body: Buffer.from('hello') }];
    const record = newRecord(LIFE, 'a', { due: 5, sent });
    await before.write(record);
    await shell(dump, database);
    await before.write(newRecord(LIFE, 'a', { was: record.tag, sent }));
    await before.close();
    const staging = await lab.database();
    for (const copy of [database, staging]) {
      await shell(restore, copy);
      const session = await lab.open(storeIn(copy));
      expect((await read(session, 'a')).tag).toBe(record.tag);
      expect(await session.due([SHARD], 6, 9)).toMatchObject([{ key: 'a' }]);
      expect((await read(session, 'b', { inbox: 9 })).inbox).toHaveLength(1);
      // The ids of the inbox go on.
      expect(await session.write(newRecord(LIFE, 'c', { sent }))).toBe(true);
    }
    const renamed = await lab.open(storeIn(staging), 'staging');
    expect([await renamed.due([SHARD], 6, 9), await renamed.waitingKinds()]).toEqual([[], []]);
  });

  test('tables that are moved to a schema keep their entities', async () => {
    const database = await lab.database();
    const record = newRecord(LIFE, 'a');
    await (await lab.owned(database)).write(record);
    const tables = await lab.sql(database, 'select relname from pg_stat_user_tables');
    const moves = tables.map(([table]) => `alter table ${table} set schema chartmesh`);
    await lab.sql(database, ['create schema chartmesh', ...moves].join(';'));
    const session = await lab.open(storeIn(database));
    const sent = [{ ...SHARD, key: 'b', once: null, body: Buffer.of(1) }];
    expect(await session.write(newRecord(LIFE, 'a', { was: record.tag, sent }))).toBe(true);
  });

  test('the inbox asks for a vacuum after 5,000 dead rows', async () => {
    const database = await lab.database();
    await lab.open(database);
    const options = "select unnest(reloptions) from pg_class where relname = 'chartmesh_inbox'";
    expect((await lab.sql(database, options)).flat()).toEqual(
      expect.arrayContaining([
        'autovacuum_vacuum_scale_factor=0',
        'autovacuum_vacuum_threshold=5000',
      ]),
    );
  });
});
