/** The commands of docs/production/databases.md, and of the doc comments of `postgresStore`. */
import { cpSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { timeoutForSizeMs } from '../../../../src/durable/store/storable.ts';
import { DURABLE } from '../../../../src/limits/durable.ts';
import { runFiles } from '../../../manual/pages/run-program.ts';
import { blockInComments, commentsOf } from '../../../manual/programs/comments.ts';
import { replaced, sourceOf } from '../../../manual/programs/load-source.ts';
import { freePort } from '../../../support/free-port.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { LIFE, read, SHARD, usePostgres } from './lab.ts';

const root = new URL('../../../../', import.meta.url);

const STORE = 'src/durable/store/postgres/postgres-store.ts';
const REFERENCE = 'docs/reference/postgresql.md';

test('the doc comments state the limits of the store', () => {
  const files = [STORE, 'src/durable/store/postgres/client.ts'];
  const page = [...files.map(commentsOf), sourceOf(REFERENCE)].join().replace(/\s+/g, ' ');
  const { connectTimeoutMs, maxBodyBytes, slowStatementMs, upgradePauseMs } = DURABLE;
  expect(page).toContain(`the store allows ${connectTimeoutMs / 1_000} s`);
  expect(page).toContain(`up to ${maxBodyBytes / 2 ** 20} MiB each`);
  expect(page).toContain('one second, and 250 ms more for each MiB and for each 2,000 messages');
  expect([timeoutForSizeMs(0, 0), timeoutForSizeMs(2 ** 20, 2_000)]).toEqual([1_000, 1_500]);
  expect([slowStatementMs, upgradePauseMs]).toEqual([5_000, 1_000]);
});

describePostgres('the PostgreSQL advice in docs/production/databases.md', () => {
  const lab = usePostgres();
  const storeIn = (options: object) => postgresStore(lab.pool(options), { schema: 'chartmesh' });
  const shell = (script: string, { database }: { readonly database: string }) =>
    lab.server.shell(script, { PGDATABASE: database });

  test('has commands that let the program run with a role that may not create tables', async () => {
    const database = await lab.database();
    const { host } = lab.server.options;
    cpSync(new URL('sql', root), `${host}/node_modules/chartmesh/sql`, { recursive: true });
    await lab.sql({}, 'create role shop login');
    await shell(blockOf('docs/production/databases.md', 'grant usage'), database);
    const address = `postgres://shop@/${database.database}?host=${host}`;
    const start = blockOf('docs/production/databases.md', 'postgresStore(');
    const options = `host: '127.0.0.1', port: ${await freePort()}, $&`;
    const source = `${replaced(start, 'store:', options)}
      import { defineKind, entities } from 'chartmesh/durable';
      import { createMachine } from 'xstate';
      const kind = defineKind({ name: 'orders', machine: createMachine({}) });
      await entities(Cluster, kind).create('a');
      await Cluster.stop();`;
    const env = { ...process.env, DATABASE_URL: address };
    const program = runFiles({ 'main.ts': source }, 'main.ts', { env });
    expect(await program.exit(), program.log).toBe(0);
    expect(await lab.sql(database, 'select key from chartmesh.chartmesh_entity')).toEqual([['a']]);
  });

  test('has backup commands whose restore brings back the entities, their timers and their inboxes', async () => {
    const database = await lab.database();
    const commands = blockOf('docs/production/databases.md', 'pg_restore');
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
      // The id sequence of the inbox continues.
      expect(await session.write(newRecord(LIFE, 'c', { sent }))).toBe(true);
    }
    const renamed = await lab.open(storeIn(staging), 'staging');
    expect([await renamed.due([SHARD], 6, 9), await renamed.waitingKinds()]).toEqual([[], []]);
  });

  test('tables that are moved to a schema are backed up, and restored on an empty server', async () => {
    const database = await lab.database();
    const user = await lab.role();
    const record = newRecord(LIFE, 'a');
    await (await lab.owned(database)).write(record);
    await lab.sql(database, `grant all on all tables in schema public to ${user}`);
    await lab.sql(database, blockInComments(STORE, 'set schema chartmesh'));
    await lab.sql(database, `grant usage on schema chartmesh to ${user}`);
    const [dump = '', restore = ''] = blockOf('docs/production/databases.md', 'pg_restore').split(
      '\n',
    );
    await shell(dump, database);
    const empty = await PostgresServer.start();
    lab.atEnd(() => empty.stop());
    cpSync(`${lab.server.options.host}/entities.dump`, `${empty.options.host}/entities.dump`);
    await lab.sql(empty.options, `create role ${user} login`);
    await empty.shell(restore, {});
    const session = await lab.open(storeIn({ ...empty.options, user }));
    const sent = [{ ...SHARD, key: 'b', once: null, body: Buffer.of(1) }];
    expect(await session.write(newRecord(LIFE, 'a', { was: record.tag, sent }))).toBe(true);
  });

  test('a function that has not moved with the tables is reported with the remedy', async () => {
    const database = await lab.database();
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    lab.atEnd(() => warn.mockRestore());
    await lab.open(storeIn(database));
    await lab.sql(database, 'alter function chartmesh.chartmesh_skip set schema public');
    await lab.open(storeIn(database));
    await lab.sql(database, String(warn.mock.calls[0]?.[0]).split('Run: ')[1] ?? '');
    await lab.open(storeIn(database));
    expect(warn.mock.calls.map(([, options]) => options)).toEqual([
      { code: 'CHARTMESH_STORE_FUNCTION' },
    ]);
  });

  test.each([
    ['on the id of a message', 1, () => blockOf(REFERENCE, 'select setval')],
    ['between the ids of messages', 2, (hint: string) => hint.split('tables: ')[1] ?? ''],
  ])(
    'an inbox id sequence that was reset to a value %s is refused until it is corrected',
    async (_, next, remedyOf) => {
      const database = await lab.database();
      const user = await lab.role();
      const sent = [1, 2, 3].map((n) => ({ ...SHARD, key: 'b', once: null, body: Buffer.of(n) }));
      const running = await lab.owned(storeIn(database));
      await running.write(newRecord(LIFE, 'a', { sent }));
      await lab.sql(
        database,
        `grant usage on schema chartmesh to ${user};
      grant select, insert, update, delete on all tables in schema chartmesh to ${user};
      delete from chartmesh.chartmesh_inbox where id = 2`,
      );
      const restart = `alter table chartmesh.chartmesh_inbox alter id restart ${next}`;
      await lab.sql(database, restart);
      const overtaking = newRecord(LIFE, 'c', { sent: sent.slice(1, 2) });
      await expect(running.write(overtaking)).rejects.toMatchObject({
        reason: 'failed',
        message: expect.stringContaining('sequence of chartmesh_inbox is behind'),
      });
      await lab.sql(database, restart);
      const store = storeIn({ ...database, user });
      const error = await lab.open(store).catch((error) => error);
      expect(error).toMatchObject({ code: 'STORE_SETUP', reason: 'sequence' });
      await lab.sql(database, remedyOf(error.hint));
      const session = await lab.open(store);
      await session.write(overtaking);
      const { inbox } = await read(session, 'b', { inbox: 9 });
      expect(inbox.map(({ body }) => body?.[0])).toEqual([1, 3, 2]);
    },
  );

  test('the inbox has an autovacuum threshold of 5,000 dead rows', async () => {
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
