import { readFileSync } from 'node:fs';
import type pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { joinAsGuest } from '../../../../src/api/guest.ts';
import { entities, postgresStore } from '../../../../src/durable/index.ts';
import { LINKS_SCHEMA } from '../../../../src/durable/store/postgres/links-schema.ts';
import type { StoreClusterConfig } from '../../../../src/index.ts';
import { createTestCluster } from '../../../../src/testing/index.ts';
import { counters, storeLinksOf } from '../../../api/discovery/counters.ts';
import { callProgram } from '../../../support/call-program.ts';
import { CertificateAuthority } from '../../../support/certificate-authority.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePgBouncer, describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const FILE = readFileSync(new URL('../../../../sql/postgres-links.sql', import.meta.url), 'utf8');
const clusterSecret = 'the secret of a shop without a network';
const ADD = { type: 'add' } as const;

test('sql/postgres-links.sql equals the script that nodes run', () => {
  expect(FILE).toBe(LINKS_SCHEMA);
});

describePostgres('links that carry traffic between processes through PostgreSQL', () => {
  const lab = usePostgres();

  const start = (database: pg.PoolConfig, more: Partial<StoreClusterConfig> = {}) =>
    LocalNode.start({
      store: postgresStore(lab.pool(database)),
      clusterSecret,
      links: 'store',
      ...more,
    });

  /**
   * Starts one node that serves a counter and one that asks it, so that `ask` always crosses the
   * link.
   */
  async function pair(database: pg.PoolConfig, a = {}, b = a) {
    const [server, asker] = [await start(database, a), await start(database, b)];
    entities(server.cluster, counters);
    const counter = entities(asker.cluster, { name: 'counters' }).get('c');
    return { server, asker, ask: () => counter.ask(ADD, { timeoutMs: 60_000 }) };
  }

  test('carry asks encrypted, outlast lost connections, and end with stop', async () => {
    const database = await lab.database();
    await start(database).then(({ cluster }) => cluster.stop());
    await lab.sql(
      database,
      `create table seen (body bytea);
       create function see() returns trigger language plpgsql as
         'begin insert into seen values (new.body); return new; end';
       create trigger see before insert on chartmesh_packet for each row execute function see()`,
    );
    const { server, asker, ask } = await pair(database);
    expect(server.id).toMatch(/^node-[0-9a-f]{8}@127\.0\.0\.1:/);
    expect(await ask()).toBe(1);
    expect(storeLinksOf(asker.cluster)).toEqual([server.id]);
    const seen = "select count(*) > 5, bool_or(position('counters' in body) > 0) from seen";
    expect(await lab.sql(database, seen)).toEqual([[true, false]]);

    await lab.sql(
      {},
      `select pg_terminate_backend(pid) from pg_stat_activity where datname = '${database.database}'`,
    );
    expect(await ask()).toBe(2);

    await server.cluster.stop();
    await asker.cluster.stop();
    await expect.poll(() => lab.backends(database)).toBe(0);
    expect(await lab.sql(database, 'select uid from chartmesh_node')).toEqual([]);
  });

  test('need no connection of their own, and no table while they are off', async () => {
    const database = await lab.database();
    await start(database, { links: 'tcp' });
    expect(await lab.sql(database, "select to_regclass('chartmesh_packet')")).toEqual([[null]]);
    await start(database);
    expect(await lab.backends(database)).toBe(2);
  });

  test('are used automatically by a guest that has no TCP route to a node, which warns once', async () => {
    const database = await lab.database();
    entities((await start(database, { links: 'auto' })).cluster, counters);
    const said: string[] = [];
    const guest = createTestCluster({
      isGuest: true,
      network: { dial: () => () => {}, listen: () => ({ close() {} }) },
      warn: (message, code) => said.push(`${code} ${message}`),
    });
    onTestFinished(() => guest.stop());
    const store = postgresStore(lab.pool(database));
    await joinAsGuest(guest, { store, clusterSecret, joinTimeoutMs: 60_000 });
    expect(await entities(guest, { name: 'counters' }).get('c').ask(ADD)).toBe(1);
    expect(said).toEqual([
      expect.stringMatching(/^CHARTMESH_STORE_FALLBACK .*\(no TCP answer from 127\.0\.0\.1:\d+\)/),
    ]);
  });

  test('a guest posts while no node runs, unless its cluster name is wrong', async () => {
    const database = await lab.database();
    const { cluster } = await start(database);
    await entities(cluster, counters).started;
    await cluster.stop();
    const join = (more = {}) => {
      const guest = createTestCluster({ isGuest: true });
      onTestFinished(() => guest.stop());
      return joinAsGuest(guest, {
        store: postgresStore(lab.pool(database)),
        clusterSecret,
        ...more,
      });
    };
    await entities(await join(), counters)
      .get('c')
      .post(ADD);
    await expect(join({ clusterName: 'shpo' })).rejects.toMatchObject({ reason: 'refused' });
    expect(await lab.sql(database, 'select count(*)::int from chartmesh_inbox')).toEqual([[1]]);
  });

  test('show in `members` and `doctor`', async () => {
    const { database } = await lab.database();
    const { server, asker, ask } = await pair({ database });
    await ask();
    const env = {
      CHARTMESH_STORE: `postgres://test@/${database}?host=${lab.server.options.host}`,
      CHARTMESH_SECRET: clusterSecret,
    };
    expect((await callProgram(['members'], env)).stdout).toMatch(/store links\n.* 1\n.* 1\n$/i);
    expect((await callProgram(['doctor'], env)).stdout).toContain(
      `${asker.id} has links through the store to ${server.id}`,
    );
  });

  test('check secrets, and the CA and the names of certificates', async () => {
    const database = await lab.database();
    const ca = new CertificateAuthority();
    const named = (nodeName: string, by = ca, name = nodeName) => ({
      nodeName,
      tls: { ...by.issue(nodeName, `URI:chartmesh://default/${name}`), ca: [ca.cert] },
    });
    expect(await (await pair(database, named('a'), named('b'))).ask()).toBe(1);
    const refusalOf = async (more: Partial<StoreClusterConfig>) => {
      const store = postgresStore(lab.pool(database));
      const config = { store, clusterSecret, links: 'store', ...more } as const;
      const guest = createTestCluster({ isGuest: true, warn: () => {} });
      onTestFinished(() => guest.stop());
      return joinAsGuest(guest, { ...config, joinTimeoutMs: 60_000 }).then(
        () => 'joined',
        ({ reason }) => reason,
      );
    };
    const refusals = await Promise.all([
      refusalOf(named('c')),
      refusalOf({ ...named('c'), clusterSecret: 'the secret of another shop' }),
      refusalOf(named('c', new CertificateAuthority('other'))),
      refusalOf(named('c', ca, 'd')),
      refusalOf({}),
    ]);
    expect(refusals).toEqual(['joined', 'auth', 'certificate', 'certificate', 'certificate']);
  });

  test('a role without CREATE is referred to the SQL file, and works once that has run', async () => {
    const database = await lab.database();
    await lab.open(database);
    const user = await lab.role();
    await lab.sql(
      database,
      `grant all on all tables in schema public to ${user}; grant all on all sequences in schema public to ${user}`,
    );
    await expect(start({ ...database, user })).rejects.toMatchObject({
      reason: 'store',
      message: expect.stringContaining('sql/postgres-links.sql'),
    });
    await lab.sql(database, FILE);
    expect(await (await pair({ ...database, user })).ask()).toBe(1);
  });

  test('keep working while a commit in another database blocks NOTIFY', async () => {
    const database = await lab.database();
    const { ask } = await pair(database);
    expect(await ask()).toBe(1);
    // Only the blocker waits for the missing standby, and it holds the lock of NOTIFY meanwhile.
    await lab.sql({}, "alter system set synchronous_commit = 'local'");
    await lab.sql({}, "alter system set synchronous_standby_names = 'missing'");
    await lab.sql({}, 'select pg_reload_conf()');
    lab.atEnd(async () => {
      await lab.sql({}, 'alter system reset all');
      await lab.sql({}, 'select pg_reload_conf()');
    });
    const blocker = await lab.client();
    const block = () =>
      void blocker
        .query(
          'set synchronous_commit = on; create table if not exists jobs (id int); insert into jobs values (1); notify jobs',
        )
        .catch(() => {});
    const waiting = "select count(*)::int from pg_stat_activity where wait_event = 'SyncRep'";
    const blocked = () => {
      block();
      return lab.sql({}, waiting);
    };
    await expect.poll(blocked).toEqual([[1]]);
    expect([await ask(), await ask()]).toEqual([2, 3]);
  });

  describePgBouncer('behind PgBouncer', () => {
    test('use polling, and leave no LISTEN on a shared connection', async () => {
      const options = { ...(await lab.server.startBouncer()), ...(await lab.database()) };
      const { ask } = await pair(options);
      expect([await ask(), await ask()]).toEqual([1, 2]);
      expect(await lab.sql(options, 'select pg_listening_channels()')).toEqual([]);
    });
  });
});
