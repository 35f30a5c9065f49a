/** The connections of a store: the options of the pool, standbys, and what errors report. */
import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, statSync } from 'node:fs';
import type pg from 'pg';
import { describe, expect, test } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { StoreError } from '../../../../src/errors/stores.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { describeUnless } from '../../../support/describe-unless.ts';
import { describePgBouncer, describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { LIFE, read, usePostgres } from './lab.ts';

const outcomeOf = (work: Promise<unknown>) => work.catch((error: unknown) => error);

test('the error lists each address of a host name when all of them refuse', () => {
  const cause = new AggregateError([new Error('refused ::1'), new Error('refused 127.0.0.1')]);
  expect(new StoreError('postgres', 'unreachable', 'undone', { cause }).message).toBe(
    'The postgres store cannot be reached (undone): refused ::1, refused 127.0.0.1',
  );
});

describePostgres('connections to PostgreSQL', () => {
  const lab = usePostgres();

  const endBackends = ({ database }: { readonly database: string }) =>
    lab.sql(
      {},
      `select pg_terminate_backend(pid, 60000) from pg_stat_activity where datname = '${database}'`,
    );

  /** Uses every connection of the session at once. */
  const useAll = (session: StoreSession, round: number) =>
    Promise.all(
      [
        session.renew(LIFE),
        session.waitingKinds(),
        session.write(newRecord(LIFE, `a${round}`)),
        session.unpack('orders', `far${round}`, { number: 1, rows: [] }),
        session.pack(`kind${round}`, null, 1),
        read(session, 'a'),
      ].map(outcomeOf),
    );

  test("a node opens five connections, and each goes through the pool's `onConnect` and `connect` listeners", async () => {
    const database = await lab.database();
    const calls = { onConnect: 0, listener: 0 };
    const onConnect = () => void calls.onConnect++;
    const pool = lab.pool({ ...database, max: 6, idleTimeoutMillis: 1, onConnect });
    const session = await lab.owned(postgresStore(pool));
    pool.on('connect', () => void calls.listener++);
    for (let round = 0; round < 3; round += 1) await useAll(session, round);
    expect(await lab.backends(database)).toBe(5);
    // Two were opened before the listener was added.
    expect(calls).toEqual({ onConnect: 5, listener: 3 });
  });

  test('a slow poll holds up no renewal, read or write', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    const client = await lab.client(database);
    await client.query('begin; lock table chartmesh_relay');
    let isOver = false;
    const polls = Promise.all(Array.from({ length: 5 }, () => session.waitingKinds()));
    void polls.finally(() => (isOver = true));
    await expect.poll(() => lab.backends(database, "wait_event_type = 'Lock'")).toBe(1);
    expect((await session.renew(LIFE)).isMine).toBe(true);
    expect(await session.write(newRecord(LIFE, 'a'))).toBe(true);
    expect((await read(session, 'a', { inbox: 1 })).isMine).toBe(true);
    expect(isOver).toBe(false);
    await client.query('commit');
    await polls;
  });

  describe('the options of the pool', () => {
    test('`connectionTimeoutMillis` may be longer than the default, or shorter', async () => {
      const relay = await lab.relay();
      const { promise, resolve } = deferred();
      relay.gate = promise;
      const patient = lab.open({ ...relay.options, connectionTimeoutMillis: 60_000 });
      const late = (ms: number) => ({
        reason: 'unreachable',
        message: expect.stringContaining(`within ${ms} ms (\`connectionTimeoutMillis\``),
      });
      const hasty = { ...relay.options, connectionTimeoutMillis: 50 };
      await expect(lab.open(hasty)).rejects.toMatchObject(late(50));
      await expect(lab.open(relay.options)).rejects.toMatchObject(late(3_000));
      resolve();
      await expect(patient).resolves.toBeDefined();
    });

    test.each([
      [{ statement_timeout: 500 }, '500ms'],
      [{ statement_timeout: 30_000 }, '900ms'],
    ])('with %j the statement timeout of a write is %s', async (options, limit) => {
      const database = await lab.database();
      await lab.open(database);
      const check = `check (current_setting('statement_timeout') = '${limit}')`;
      await lab.sql(database, `alter table chartmesh_entity add ${check}`);
      const session = await lab.owned({ ...database, ...options });
      expect(await session.write(newRecord(LIFE, 'a'))).toBe(true);
    });

    test('`maxLifetimeSeconds` replaces a connection', async () => {
      let aheadMs = 0;
      let made = 0;
      const clock = { ...systemClock, now: () => systemClock.now() + aheadMs };
      const pool = lab.pool({ maxLifetimeSeconds: 600, onConnect: () => void made++ });
      const session = await postgresStore(pool).open('shop', clock);
      lab.atEnd(() => session.close());
      await session.renew(LIFE);
      expect(made).toBe(1);
      aheadMs = 600_000;
      await session.renew(LIFE);
      expect(made).toBe(2);
    });

    test("the server's error for a wrong password is reported, and a changed one is used", async () => {
      await lab.sql({}, "create role secretive login password 'one'");
      const database = await lab.database('owner secretive');
      const pool = lab.pool({ ...database, user: 'secretive', password: 'one' });
      const session = await lab.owned(postgresStore(pool));
      await lab.sql({}, "alter role secretive password 'two'");
      await endBackends(database);
      await expect
        .poll(() => outcomeOf(session.renew(LIFE)))
        .toMatchObject({
          reason: 'unreachable',
          message: expect.stringContaining('password authentication failed'),
          cause: { code: '28P01' },
        });
      pool.options.password = 'two';
      expect((await session.renew(LIFE)).isMine).toBe(true);
    });
  });

  test("the server's error for a refused second connection is reported", async () => {
    const user = await lab.role();
    await lab.sql({}, `alter role ${user} connection limit 1`);
    const session = await lab.open({ ...(await lab.database(`owner ${user}`)), user });
    await expect.poll(() => session.nodes()).toEqual([]);
    const refused = { reason: 'unreachable', cause: { code: '53300' } };
    await expect(session.shards()).rejects.toMatchObject(refused);
  });

  describeUnless(process.getuid?.() === 0 ? null : 'a small disk needs root', 'a full disk', () => {
    test("is reported with the server's error, and writes resume when there is space", async () => {
      const { host } = lab.server.options;
      const disk = `${host}/disk`;
      mkdirSync(disk);
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=512k', 'none', disk]);
      lab.atEnd(() => execFileSync('umount', ['--lazy', disk]));
      chownSync(disk, statSync(host).uid, statSync(host).gid);
      const database = await lab.database();
      const session = await lab.owned(database);
      await lab.sql(database, `create tablespace small location '${disk}'`);
      await lab.sql(database, 'alter table chartmesh_entity set tablespace small');
      const fill = () =>
        Array.from({ length: 500 }, (_, n) =>
          session.write(newRecord(LIFE, `k${n}`, { body: Buffer.alloc(1_500) })),
        );
      expect(await Promise.all(fill().map(outcomeOf))).toContainEqual(
        expect.objectContaining({
          reason: 'full',
          outcome: 'undone',
          retryable: true,
          cause: expect.objectContaining({ code: '53100' }),
        }),
      );
      execFileSync('mount', ['-o', 'remount,size=16m', disk]);
      await Promise.all(fill());
      expect(await lab.sql(database, 'select count(*) from chartmesh_entity')).toEqual([['500']]);
      await lab.sql({}, `drop database ${database.database} with (force)`);
      await lab.sql({}, 'drop tablespace small');
    });
  });

  /** Returns once new connections have the setting. */
  async function setStandbys(names: string): Promise<void> {
    await lab.sql({}, `alter system set synchronous_standby_names = '${names}'`);
    await lab.sql({}, 'select pg_reload_conf()');
    await expect.poll(() => lab.sql({}, 'show synchronous_standby_names')).toEqual([[names]]);
  }

  async function expectFewWithoutStandby(options: object): Promise<void> {
    const database = await lab.database();
    const session = await lab.owned({ ...options, ...database });
    lab.atEnd(() => setStandbys(''));
    await setStandbys('away');
    const named = expect.objectContaining({
      reason: 'timeout',
      outcome: 'undone',
      message: expect.stringContaining('a synchronous standby does not confirm commits'),
    });
    let round = 0;
    const write = () => outcomeOf(session.write(newRecord(LIFE, `k${round++}`)));
    await expect.poll(write).toEqual(named);
    await expect.poll(() => outcomeOf(session.renew(LIFE))).toEqual(named);
    for (let more = 0; more < 3; more += 1) await useAll(session, round++);
    expect(await lab.backends(database, "wait_event = 'SyncRep'")).toBe(4);
    // A commit that the standby lacks becomes visible only when its wait is cancelled.
    const late = "select count(*) from chartmesh_entity where key in ('k1', 'k2')";
    expect(await lab.sql(database, late)).toEqual([['0']]);
    await lab.sql(
      {},
      "select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'",
    );
    await expect.poll(() => lab.sql(database, late)).toEqual([['2']]);
    await setStandbys('');
    await expect.poll(write).toBe(true);
  }

  test('commits that wait for an unavailable synchronous standby do not pile up further connections', () =>
    expectFewWithoutStandby({}));

  /** The clients of a session that has written once, and how many statements each has prepared. */
  async function prepare(options: pg.PoolConfig) {
    const pool = lab.pool({ ...options, ...(await lab.database()) });
    const clients: pg.ClientBase[] = [];
    pool.on('connect', (client) => clients.push(client));
    const session = await lab.owned(postgresStore(pool));
    expect(await session.write(newRecord(LIFE, 'first'))).toBe(true);
    const onAll = (text: string) => Promise.allSettled(clients.map((each) => each.query(text)));
    const found = await onAll('select from pg_prepared_statements');
    const counts = found.map((each) => (each.status === 'fulfilled' ? each.value.rows.length : 0));
    return { session, onAll, most: Math.max(...counts) };
  }

  test('a write is prepared, and still runs when the server has lost its statement', async () => {
    const { session, onAll, most } = await prepare({});
    expect(most).toBe(2);
    await onAll('deallocate all');
    expect(await session.write(newRecord(LIFE, 'second'))).toBe(true);
  });

  describePgBouncer('behind PgBouncer', () => {
    test('nothing is prepared', async () => {
      expect((await prepare(await lab.server.startBouncer())).most).toBe(0);
    });

    test('commits that wait for an unavailable synchronous standby do not pile up further connections', async () =>
      expectFewWithoutStandby(await lab.server.startBouncer()));
  });

  test('connections to a standby are dropped, and a fail-over keeps confirmed writes', async () => {
    const database = await lab.database();
    const standby = await lab.server.startStandby();
    lab.atEnd(() => standby.stop());
    const relay = await lab.relay();
    const session = await lab.owned({ ...database, ...relay.options });
    await setStandbys('standby');
    const state = 'select sync_state from pg_stat_replication';
    await expect.poll(() => lab.sql({}, state)).toEqual([['sync']]);

    relay.target = standby;
    relay.cut();
    const readOnly = expect.objectContaining({ reason: 'read_only', outcome: 'undone' });
    await expect.poll(() => useAll(session, 0)).toEqual(Array(6).fill(readOnly));
    relay.target = lab.server;
    expect(await useAll(session, 1)).not.toContainEqual(expect.any(Error));

    const record = newRecord(LIFE, 'last');
    expect(await session.write(record)).toBe(true);
    await lab.server.crash();
    await standby.promote();
    relay.target = standby;
    await expect.poll(() => outcomeOf(read(session, 'last'))).toMatchObject({ tag: record.tag });
    await lab.server.restart();
    await setStandbys('');
  });

  test('a connection that becomes read-only answers no read, and is dropped', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    const set = async (value: string) => {
      const other = { options: '-c default_transaction_read_only=off' };
      await lab.sql(other, `alter system set default_transaction_read_only = ${value}`);
      await lab.sql(other, 'select pg_reload_conf()');
      await expect.poll(() => lab.sql({}, 'show transaction_read_only')).toEqual([[value]]);
    };
    lab.atEnd(() => set('off'));
    await set('on');
    await expect(read(session, 'a')).rejects.toMatchObject({ reason: 'read_only' });
    // The connection for renewals remains, as it has not been used since.
    await expect.poll(() => lab.backends(database)).toBe(1);
  });
});

function deferred() {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
