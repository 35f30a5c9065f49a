import pg from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { Dialer } from '../../../../src/durable/store/postgres/client.ts';
import { Connections } from '../../../../src/durable/store/postgres/connections.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { runsAllCases } from '../../../support/cases.ts';
import { describePgBouncer, describePostgres } from '../../../support/postgres-server.ts';
import { newRecord, storeContract } from '../contract.ts';
import { LATE_POSTS, STRAY_POSTS } from '../stray-posts.ts';
import { batching, LIFE, read, SHARD, usePostgres } from './lab.ts';

test.each([
  ['nothing', undefined],
  ['its options', { host: 'db' }],
  ['a client', new pg.Client()],
])('`postgresStore` refuses %s in place of a pool', (_, pool) => {
  const problem = expect.objectContaining({ code: 'STORE_SETUP', reason: 'invalid' });
  expect(() => Reflect.apply(postgresStore, null, [pool])).toThrow(problem);
});

describePostgres('the store in PostgreSQL', () => {
  const lab = usePostgres();
  const storeOf = (options: pg.PoolConfig) => postgresStore(lab.pool(options));
  const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

  storeContract(async () => storeOf({}), { withLargeCases: runsAllCases });

  if (runsAllCases) {
    describe('with each write in a batch', () => {
      storeContract(async () => batching(storeOf({})));
    });
  }

  test('a post to an unknown cluster name counts as late in a cluster that serves its kind', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    await lab.sql(database, STRAY_POSTS);
    expect(await session.trouble(LATE_POSTS)).toMatchObject({ late: 2, lateSince: 2 });
  });

  describe('settings of the application', () => {
    test('for value formats and isolation do not affect the store', async () => {
      const settings = ['bytea_output=escape', 'default_transaction_isolation=serializable'];
      const options = settings.map((setting) => `-c ${setting}`).join(' ');
      const parser = pg.types.getTypeParser(20);
      pg.types.setTypeParser(20, BigInt);
      try {
        const session = await lab.owned({ ...(await lab.database()), options });
        const record = newRecord(LIFE, 'a', { body: Buffer.of(0, 92, 200) });
        expect(await session.write(record)).toBe(true);
        expect(await read(session, 'a')).toMatchObject({ tag: record.tag, body: record.body });
      } finally {
        pg.types.setTypeParser(20, parser);
      }
    });

    test.each([
      ['off', 'on'],
      ['local', 'local'],
    ])('with `synchronous_commit` set to %s, the store commits with %s', async (given, used) => {
      const options = `-c synchronous_commit=${given}`;
      const dialer = new Dialer(new pg.Pool({ ...lab.server.options, options }));
      const connections = new Connections({ dialer, max: 1, clock: systemClock, schema: null });
      const text = "select current_setting('synchronous_commit')";
      expect(await connections.run(text, [])).toEqual([[used]]);
      await connections.close();
    });

    test.each([true, false])(
      'under serializable isolation a statement sees a rewritten table; prepared: %s',
      async (isFrequent) => {
        const database = await lab.database();
        const owner = await lab.client(database);
        await owner.query('create table orders as select 7 cents');
        await owner.query('begin; alter table orders add column chance float default random()');
        const options = '-c default_transaction_isolation=serializable';
        const dialer = new Dialer(lab.pool({ ...database, options }));
        const connections = new Connections({ dialer, max: 1, clock: systemClock, schema: null });
        lab.atEnd(() => connections.close());
        const rows = connections.run('select cents from orders', [], 60_000, isFrequent);
        await expect.poll(() => lab.backends(database, "wait_event_type = 'Lock'")).toBe(1);
        await owner.query('commit');
        expect(await rows).toEqual([['7']]);
      },
    );

    test('a busy pool does not hold up the store', async () => {
      const pool = new pg.Pool({ ...lab.server.options, ...(await lab.database()), max: 1 });
      const client = await pool.connect();
      const session = await lab.open(postgresStore(pool));
      await session.join(LIFE, 'a', [], 1);
      expect((await session.renew(LIFE)).isMine).toBe(true);
      client.release();
      await pool.end();
    });

    test.each([
      ['a text', { user: 'secretive', password: 'open sesame' }],
      ['a function', { user: 'secretive', password: async () => 'open sesame' }],
      ['part of a connection string', null],
    ])('the password may be %s', async (_, options) => {
      await lab.sql(
        {},
        `do $$ begin create role secretive login password 'open sesame';
        exception when duplicate_object then null; end $$`,
      );
      const { database } = await lab.database('owner secretive');
      const { host } = lab.server.options;
      const address = `postgres://secretive:open%20sesame@/${database}?host=${host}`;
      const pool = new pg.Pool(
        options ? { host, database, ...options } : { connectionString: address },
      );
      await expect(lab.open(postgresStore(pool))).resolves.toBeDefined();
      const wrong = new pg.Pool({ host, database, user: 'secretive', password: 'wrong' });
      const refused = { reason: 'unreachable', outcome: 'undone' };
      await expect(lab.open(postgresStore(wrong))).rejects.toMatchObject(refused);
    });

    test('settings from `onConnect` apply to the store', async () => {
      const { database } = await lab.database();
      const options = {
        database,
        onConnect: (client: pg.ClientBase) =>
          client.query('create schema if not exists apart; set search_path to apart'),
      };
      await lab.open(storeOf(options));
      const client = await lab.client({ database });
      const { rows } = await client.query('select count(*)::integer n from apart.chartmesh_format');
      await client.end();
      expect(rows).toEqual([{ n: 1 }]);
    });

    test('the same pool gives the same store', () => {
      const pool = new pg.Pool(lab.server.options);
      expect(postgresStore(pool)).toBe(postgresStore(pool));
    });
  });

  describe('tables', () => {
    test('need no index update when an entity stays in its state', async () => {
      const { database } = await lab.database();
      const session = await lab.owned({ database });
      const write = async (was: number | null, text: string) => {
        const record = newRecord(LIFE, 'a', { was, body: Buffer.from(text) });
        expect(await session.write(record)).toBe(true);
        return record.tag;
      };
      await write(await write(await write(null, 'one'), 'two'), 'three');
      // A connection reports its statistics when it ends.
      await session.close();
      const client = await lab.client({ database });
      const counts = async () => {
        const { rows } = await client.query(
          `select n_tup_upd::integer as updates, n_tup_hot_upd::integer as alone
           from pg_stat_user_tables where relname = 'chartmesh_entity'`,
        );
        return rows[0];
      };
      await expect.poll(counts).toEqual({ updates: 2, alone: 2 });
      await client.end();
    });
  });

  describePgBouncer('behind PgBouncer, each transaction on another connection,', () => {
    let options: pg.ClientConfig;
    beforeAll(async () => {
      options = await lab.server.startBouncer();
    });

    storeContract(async () => postgresStore(new pg.Pool(options)), {
      withLargeCases: runsAllCases,
    });

    if (runsAllCases) {
      describe('with each write in a batch', () => {
        storeContract(async () => batching(postgresStore(new pg.Pool(options))));
      });
    }

    test('still has a statement timeout, which does not leak to other connections', async () => {
      const session = await postgresStore(new pg.Pool(options)).open('shop', systemClock);
      await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4);
      const client = new pg.Client(lab.server.options);
      await client.connect();
      await client.query('begin; lock table chartmesh_entity');
      const request = { ...SHARD, key: 'a', life: LIFE, was: null };
      const late = { reason: 'timeout', outcome: 'undone' };
      await expect(session.read(request)).rejects.toMatchObject(late);
      await client.end();
      await session.close();
      const bouncer = new pg.Client(options);
      await bouncer.connect();
      for (let round = 0; round < 4; round += 1) {
        const { rows } = await bouncer.query('show statement_timeout');
        expect(rows).toEqual([{ statement_timeout: '0' }]);
      }
      await bouncer.end();
    });
  });

  describe('failures', () => {
    test('a string that the database cannot encode fails only its own write', async () => {
      const latin = "encoding 'latin1' locale 'C' template template0";
      const session = await lab.owned({ ...(await lab.database(latin)) });
      const keys = ['a', 'ü', '中', 'b'];
      const written = keys.map((key) => session.write(newRecord(LIFE, key)));
      const stored = { status: 'fulfilled', value: true };
      const refused = expect.objectContaining({ reason: 'refused', outcome: 'undone' });
      expect(await Promise.allSettled(written)).toEqual([
        stored,
        stored,
        { status: 'rejected', reason: refused },
        stored,
      ]);
    });

    test('an error message that the database cannot encode is stored with escapes', async () => {
      const latin = "encoding 'latin1' locale 'C' template template0";
      const session = await lab.owned(await lab.database(latin));
      const sent = [{ ...SHARD, key: 'b', once: null, body: Buffer.of(1) }];
      await session.write(newRecord(LIFE, 'a', { sent }));
      const refused = [{ id: 1, at: 1, reason: 'invalid', error: 'no 中' }];
      expect(await session.write(newRecord(LIFE, 'b', { refused }))).toBe(true);
      expect(await session.deadLetters('orders', 1)).toMatchObject([{ error: 'no \\u{4e2d}' }]);
    });

    test('events from another store that `jsonb` rejects arrive as bytes', async () => {
      const session = await lab.owned(await lab.database());
      const odd = ['{', 'null', '{"type":1}', '{"type":"\\u0000"}', '{"type":"a","n":1e999999}'];
      const rows = [...odd, '{"type":"pay"}'].map((event) => {
        return { shard: 3, key: 'a', once: null, body: null, event };
      });
      await session.unpack('orders', 'far', { number: 1, rows });
      const { inbox } = await read(session, 'a', { inbox: 9 });
      expect(inbox.map(({ body, event }) => body ?? event)).toEqual([
        ...odd.map((text) => Buffer.from(text)),
        '{"type": "pay"}',
      ]);
    });

    test('a locked table ties up few connections, and blocks no renewals', async () => {
      const { database } = await lab.database();
      const session = await lab.owned({ database });
      const client = await lab.client({ database });
      await client.query('begin; lock table chartmesh_entity');
      const backends = `select count(*)::integer n from pg_stat_activity
        where datname = '${database}' and pid <> pg_backend_pid()`;
      const late = expect.objectContaining({ reason: 'timeout', outcome: 'undone' });
      for (let round = 0; round < 2; round += 1) {
        let isOver = false;
        const requests: Promise<unknown>[] = ['a', 'b'].map((key) =>
          session.write(newRecord(LIFE, key)),
        );
        // Requests of another tick use another connection.
        await nextTurn();
        requests.push(session.write(newRecord(LIFE, 'c')), read(session, 'a'));
        const results = Promise.allSettled(requests);
        void Promise.race(requests).catch(() => {
          isOver = true;
        });
        await nextTurn();
        expect((await session.renew(LIFE)).isMine).toBe(true);
        expect(isOver).toBe(false);
        expect(await results).toEqual(Array(4).fill({ status: 'rejected', reason: late }));
        const { rows } = await client.query(backends);
        expect(rows[0].n).toBeLessThanOrEqual(5);
      }
      await client.query('rollback');
      await client.end();
      expect(await session.write(newRecord(LIFE, 'a'))).toBe(true);
    });

    test('a write whose reply is lost times out with an unknown outcome, but is stored', async () => {
      const { database } = await lab.database();
      const relay = await lab.relay();
      const session = await lab.owned({ database, ...relay.options });
      const first = newRecord(LIFE, 'a');
      await session.write(first);
      relay.isSilent = true;
      const next = newRecord(LIFE, 'a', { was: first.tag });
      const unknown = { reason: 'timeout', outcome: 'unknown' };
      await expect(session.write(next)).rejects.toMatchObject(unknown);
      relay.isSilent = false;
      expect(await read(session, 'a')).toMatchObject({ isMine: true, tag: next.tag });
    });

    test('a server crash leaves the outcome unknown, and the store reconnects', async () => {
      const { database } = await lab.database();
      const session = await lab.owned({ database });
      const client = await lab.client({ database });
      await client.query('begin; lock table chartmesh_entity');
      const written = session.write(newRecord(LIFE, 'a'));
      const lost = { reason: 'connection_lost', outcome: 'unknown' };
      const failed = expect(written).rejects.toMatchObject(lost);
      await expect
        .poll(async () => {
          const waiting = "select 1 from pg_stat_activity where wait_event_type = 'Lock'";
          return (await client.query(waiting)).rowCount;
        })
        .toBe(1);
      await lab.server.crash();
      await failed;
      const away = { reason: 'unreachable', outcome: 'undone' };
      await expect(read(session, 'a')).rejects.toMatchObject(away);
      await lab.server.restart();
      expect(await read(session, 'a')).toMatchObject({ isMine: true, tag: null });
    });
  });

  test('a read-only connection is reported, and answers no reads', async () => {
    const { database } = await lab.database();
    const session = await lab.owned({ database });
    const client = await lab.client({ database });
    await client.query(`alter database ${database} set default_transaction_read_only = on`);
    await client.query(`select pg_terminate_backend(pid) from pg_stat_activity
      where datname = '${database}' and pid <> pg_backend_pid()`);
    await client.end();
    const readOnly = { reason: 'read_only', outcome: 'undone' };
    const lost = { reason: 'connection_lost' };
    await expect.poll(() => read(session, 'a').catch((error) => error)).not.toMatchObject(lost);
    await expect(read(session, 'a')).rejects.toMatchObject(readOnly);
    await expect(lab.open(storeOf({ database }))).rejects.toMatchObject(readOnly);
  });

  // This test comes last, as the server stays a replica.
  test('a replica is reported, and answers no reads', async () => {
    const { database } = await lab.database();
    const session = await lab.owned({ database });
    await lab.server.crash();
    lab.server.makeReplica();
    await lab.server.restart();
    const replica = { reason: 'read_only', outcome: 'undone' };
    await expect(read(session, 'a')).rejects.toMatchObject(replica);
    await expect(session.write(newRecord(LIFE, 'a'))).rejects.toMatchObject(replica);
    await expect(lab.open(storeOf({ database }))).rejects.toMatchObject(replica);
  });
});
