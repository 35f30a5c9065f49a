/** Which schema the tables are in, who creates and upgrades them, and who may use them. */
import { readFileSync, writeFileSync } from 'node:fs';
import type pg from 'pg';
import { describe, expect, test, vi } from 'vitest';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { POSTGRES_SCHEMA } from '../../../../src/durable/store/postgres/schema.ts';
import { describePgBouncer, describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { expectSample, sampleOf } from '../format-1/sample.ts';
import { LIFE, read, SHARD, usePostgres } from './lab.ts';

const FILE = readFileSync(new URL('../../../../sql/postgres.sql', import.meta.url), 'utf8');
const FORMAT_1 = sampleOf('postgres');
/** Without the rows of the sample. */
const EMPTY_FORMAT_1 = FORMAT_1.split(/^insert into chartmesh_life/m)[0] ?? '';

const NAMES_THE_FILE = {
  code: 'STORE_SETUP',
  reason: 'tables',
  message: expect.stringContaining('chartmesh/sql/postgres.sql'),
};

const SCHEMAS = `select schemaname, count(*) from pg_tables where tablename like 'chartmesh%'
  group by 1 order by 1`;

const grant = (role: string) =>
  `grant select, insert, update, delete on all tables in schema public to ${role}`;

test('sql/postgres.sql equals the schema that nodes create', () => {
  expect(FILE).toBe(POSTGRES_SCHEMA);
});

// The tables of a released format must never change. Only the SQL comments may differ.
test('the tables of this release equal those of the newest stored format', () => {
  const released = readFileSync(new URL('../format-2/postgres.sql', import.meta.url), 'utf8');
  const withoutComments = (sql: string) => sql.replace(/^ *--.*\n| +-- .*$/gm, '');
  expect(withoutComments(FILE)).toBe(withoutComments(released));
});

describePostgres('the tables in PostgreSQL', () => {
  const lab = usePostgres();

  async function runFile(options: pg.ClientConfig): Promise<void> {
    writeFileSync(`${lab.server.options.host}/file.sql`, FILE);
    const variables = { PGDATABASE: `${options.database}`, PGUSER: options.user ?? 'test' };
    await lab.server.tool('psql', ['-v', 'ON_ERROR_STOP=1', '-f', 'file.sql'], variables);
  }

  /** Uses each table that a node writes to. */
  async function expectToWork(on: Parameters<typeof lab.owned>[0]): Promise<void> {
    const session = await lab.owned(on);
    const sent = [{ ...SHARD, key: 'a', once: null, body: Buffer.of(1) }];
    const first = newRecord(LIFE, 'a', { sent });
    expect(await session.write(first)).toBe(true);
    const { inbox } = await read(session, 'a', { inbox: 1 });
    const refused = inbox.map(({ id }) => ({ id, at: 1, reason: 'invalid', error: '' }));
    const second = newRecord(LIFE, 'a', { was: first.tag, refused, erases: 1 });
    expect(await session.write(second)).toBe(true);
    expect(await session.pack('far', null, 1)).toBeNull();
    expect(await session.clean(Date.now(), undefined, [[SHARD.kind, 2]])).toBe(1);
  }

  test.each([
    ['create', ''],
    ['upgrade', EMPTY_FORMAT_1],
  ])('many nodes that %s them at the same moment all succeed', async (_, before) => {
    const database = await lab.database();
    await lab.sql(database, before);
    const options = '-c default_transaction_isolation=serializable';
    const sessions = await Promise.all(
      Array.from({ length: 6 }, () => lab.open({ ...database, options })),
    );
    expect(new Set(sessions.map(({ id }) => id)).size).toBe(1);
    expect(await lab.sql(database, 'table chartmesh_format')).toEqual([[1]]);
  });

  test('a role that may not create them is referred to the SQL file, which then works', async () => {
    const database = await lab.database();
    const user = await lab.role();
    await expect(lab.open({ ...database, user })).rejects.toMatchObject(NAMES_THE_FILE);
    await runFile(database);
    await expect(lab.open({ ...database, user })).rejects.toMatchObject({ reason: 'permission' });
    await lab.sql(database, grant(user));
    await expectToWork({ ...database, user });
  });

  test("the SQL file waits for no lock when it runs again, and leaves the session's settings unchanged", async () => {
    const database = await lab.database();
    await lab.sql(database, EMPTY_FORMAT_1);
    const client = await lab.client(database);
    const settings = "select current_setting('search_path') a, current_setting('lock_timeout') b";
    await client.query('begin');
    for (let round = 0; round < 2; round += 1) {
      await client.query(FILE);
      expect((await client.query(settings)).rows).toEqual([{ a: '"$user", public', b: '0' }]);
    }
    await client.query('commit; begin; lock chartmesh_entity, chartmesh_shard, chartmesh_inbox');
    await runFile(database);
  });

  test('the store keeps its id when all tables are emptied', async () => {
    const database = await lab.database();
    const { id } = await lab.open(database);
    await lab.sql(database, 'truncate chartmesh_store, chartmesh_format, chartmesh_entity');
    expect((await lab.open(database)).id).toBe(id);
    expect((await lab.open(await lab.database())).id).not.toBe(id);
  });

  test('a newer format is refused by its number', async () => {
    const database = await lab.database();
    await lab.open(database);
    await lab.sql(database, 'update chartmesh_format set format = 3');
    const problem = { reason: 'format', message: expect.stringContaining('format 3') };
    await expect(lab.open(database)).rejects.toMatchObject(problem);
  });

  test("row level security is reported with the server's error, and a policy suffices", async () => {
    const database = await lab.database();
    const user = await lab.role();
    await runFile(database);
    await lab.sql(
      database,
      `${grant(user)}; alter table chartmesh_inbox enable row level security`,
    );
    await expect(lab.open({ ...database, user })).rejects.toMatchObject({
      reason: 'permission',
      cause: { code: '42501', message: expect.stringMatching(/row-level.*chartmesh_inbox/) },
    });
    await lab.sql(database, `create policy nodes on chartmesh_inbox to ${user} using (true)`);
    await expectToWork({ ...database, user });
  });

  test('of format 2 get the table of nodes if they lack it, and keep their id', async () => {
    const database = await lab.database();
    const { id } = await lab.open(database);
    await lab.sql(database, 'drop table chartmesh_node');
    const session = await lab.open(database);
    expect([session.id, await session.nodes()]).toEqual([id, []]);
  });

  describe('of format 1', () => {
    test('are upgraded with their rows, without rewriting the entity table', async () => {
      const database = await lab.database();
      const file = "select pg_relation_filenode('chartmesh_entity')";
      const before = await lab.sql(database, `${FORMAT_1}; ${file}`);
      await expectSample(await lab.open(database));
      expect(await lab.sql(database, file)).toEqual(before);
    });

    test('get the new tables in their own schema, not in the first schema of the search_path', async () => {
      const database = await lab.database();
      await lab.sql(database, `${FORMAT_1}; create schema test`);
      await expectSample(await lab.open(database));
      expect(await lab.sql(database, SCHEMAS)).toEqual([['public', '13']]);
    });

    test('can be upgraded only by their owner, and the new tables inherit their grants', async () => {
      const [owner, user] = [await lab.role(), await lab.role()];
      const database = await lab.database(`owner ${owner}`);
      await lab.sql({ ...database, user: owner }, `${EMPTY_FORMAT_1}; ${grant(user)}`);
      await lab.sql(database, `grant create on schema public to ${user}`);
      await expect(lab.open({ ...database, user })).rejects.toMatchObject({
        ...NAMES_THE_FILE,
        hint: expect.stringContaining('as the owner of the tables'),
      });
      await runFile({ ...database, user: owner });
      await expectToWork({ ...database, user });
    });

    test('pass on their owner and their row level security when another role upgrades', async () => {
      const [user, guest] = [await lab.role(), await lab.role()];
      const database = await lab.database(`owner ${user}`);
      const secure = 'alter table chartmesh_entity enable row level security';
      await lab.sql({ ...database, user }, `${EMPTY_FORMAT_1}; ${grant(guest)}; ${secure}`);
      await runFile(database);
      await expectToWork({ ...database, user });
      const count = 'select count(*) from chartmesh_store';
      expect(await lab.sql({ ...database, user: guest }, count)).toEqual([['0']]);
    });

    test('stay in use while a long reader holds up the upgrade, which then completes', async () => {
      const database = await lab.database();
      await lab.sql(database, FORMAT_1);
      const reader = await lab.client(database);
      await reader.query('begin; table chartmesh_entity');
      await expect(runFile(database)).rejects.toThrow('lock timeout');
      expect(await lab.sql(database, SCHEMAS)).toEqual([['public', '5']]);
      const opened = lab.open(database);
      const waiting = () => lab.backends(database, "wait_event_type = 'Lock'");
      await expect.poll(waiting, { interval: 5 }).toBe(1);
      // This statement queues for the lock behind the upgrade.
      await lab.sql(database, "set lock_timeout = '2s'; update chartmesh_entity set tag = tag");
      await reader.query('commit');
      await expectSample(await opened);
    });

    test('let a node of format 1 claim only the shards that no newer node has marked', async () => {
      const database = await lab.database();
      await lab.sql(database, EMPTY_FORMAT_1);
      const session = await lab.open(database);
      await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 3);
      await session.claim(LIFE, [{ kind: 'orders', shard: 0, epoch: 0 }]);
      const oldClaim = (life: number, shards: string) =>
        lab.sql(
          database,
          `update chartmesh_shard set life = ${life}, epoch = epoch + 1
           where shard in (${shards}) returning shard`,
        );
      expect(await oldClaim(LIFE, '1')).toEqual([[1]]);
      await session.mark(LIFE);
      expect(await oldClaim(8, '0, 1, 2')).toEqual([[2]]);
    });
  });

  describe('with `schema`', () => {
    test('are created in that schema, whatever its name and the search_path', async () => {
      const database = await lab.database();
      await lab.sql(database, FORMAT_1);
      const pool = lab.pool(database);
      const store = postgresStore(pool, { schema: `My "shop", it's` });
      await Promise.all([lab.open(store), lab.open(store), lab.open(store)]);
      await expectToWork(store);
      expect(await lab.sql(database, SCHEMAS)).toEqual([
        [`My "shop", it's`, '13'],
        ['public', '5'],
      ]);
      expect(postgresStore(pool, { schema: `My "shop", it's` })).toBe(store);
      expect(postgresStore(pool)).not.toBe(store);
    });

    test('need no right on the database when the role owns the schema', async () => {
      const database = await lab.database();
      const user = await lab.role();
      const store = postgresStore(lab.pool({ ...database, user }), { schema: 'apart' });
      await expect(lab.open(store)).rejects.toMatchObject(NAMES_THE_FILE);
      await lab.sql(database, `create schema apart authorization ${user}`);
      await expectToWork(store);
    });

    describePgBouncer('behind PgBouncer', () => {
      test('two stores stay separate, and no other client gets their search_path', async () => {
        const options = { ...(await lab.server.startBouncer()), ...(await lab.database()) };
        const pool = lab.pool(options);
        const stores = ['live', 'staging'].map((schema) => postgresStore(pool, { schema }));
        await Promise.all(stores.map(expectToWork));
        for (let round = 0; round < 4; round += 1) {
          expect(await lab.sql(options, 'show search_path')).toEqual([['"$user", public']]);
        }
      });
    });

    test.each([
      [{ schema: '' }],
      [{ schema: 7 }],
      [{ schema: 'a\0' }],
      [{ schema: 'ü'.repeat(32) }],
      [{ schema: '$user' }],
      [{ schema: 'pg_temp' }],
      [{ shema: 'apart' }],
      ['apart'],
    ])('cannot be configured with the invalid options %j', (options) => {
      const problem = expect.objectContaining({ code: 'STORE_SETUP', reason: 'invalid' });
      expect(() => Reflect.apply(postgresStore, null, [lab.pool({}), options])).toThrow(problem);
    });
  });

  describe('with a `connect` listener that chooses a schema', () => {
    const staging = (database: pg.PoolConfig) =>
      postgresStore(
        lab
          .pool(database)
          .on('connect', (client) => void client.query('set search_path = staging')),
      );

    test('are created in that schema', async () => {
      const database = await lab.database();
      await expectToWork(database);
      await lab.sql(database, 'create schema staging');
      await expectToWork(staging(database));
      expect(await lab.sql(database, SCHEMAS)).toEqual([
        ['public', '13'],
        ['staging', '13'],
      ]);
    });

    test('stay in the schema where a release that ignored listeners created them, with a warning', async () => {
      const database = await lab.database();
      await lab.sql(database, `${FORMAT_1}; create schema staging`);
      const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
      lab.atEnd(() => warn.mockRestore());
      await lab.open(staging(database));
      await expectSample(await lab.open(staging(database)));
      expect(await lab.sql(database, SCHEMAS)).toEqual([['public', '13']]);
      expect(warn).toHaveBeenCalledWith(expect.stringContaining('{ schema }'), {
        code: 'CHARTMESH_STORE_SCHEMA',
      });
    });
  });
});
