/** Servers like those of hosting providers: with TLS, slow to wake, or far away. */

import { once } from 'node:events';
import { chownSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { connect as connectTls, TLSSocket } from 'node:tls';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import { openStore } from '../../../../src/cli/stores/open-store.ts';
import { entities, postgresStore } from '../../../../src/durable/index.ts';
import { createGuest } from '../../../../src/index.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { counters } from '../../../api/discovery/counters.ts';
import { callProgram } from '../../../support/call-program.ts';
import { CertificateAuthority } from '../../../support/certificate-authority.ts';
import { freePort } from '../../../support/free-port.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';
import { WeatherProxy } from '../../../support/weather-proxy.ts';
import { usePostgres } from './lab.ts';

const LONG = { timeout: 120_000 };
const clusterSecret = 'the secret of a shop with a hosted database';

function spyOnWarnings() {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy;
}

describePostgres('a server that accepts only TLS, with a private CA', () => {
  let server: PostgresServer;
  let port: number;
  const fileOf = (name: string) => join(`${server.options.host}`, name);
  /** The certificate names 127.0.0.1, and not 127.0.0.2. */
  const urlWith = (query: string, host = '127.0.0.1', at = port) =>
    `postgres://shop:hunter2@${host}:${at}/shop?${query.replace(/\w+\.pem/, fileOf)}`;

  beforeAll(async () => {
    const settings: string[] = [];
    server = await PostgresServer.start(settings);
    await server.tool('psql', ['-c', "create role shop login password 'hunter2'"]);
    await server.tool('psql', ['-c', 'create database shop owner shop']);
    const authority = new CertificateAuthority();
    const { key, cert } = authority.issue('database', 'IP:127.0.0.1');
    const { uid, gid } = statSync(fileOf('data'));
    for (const [name, text] of Object.entries({
      'ca.pem': authority.cert,
      'other.pem': new CertificateAuthority('other').cert,
      'data/server.key': key,
      'data/server.crt': cert,
      'data/pg_hba.conf': 'hostssl shop shop 127.0.0.0/8 scram-sha-256\n',
    })) {
      writeFileSync(fileOf(name), text, { mode: 0o600 });
      chownSync(fileOf(name), uid, gid);
    }
    port = await freePort();
    settings.push('ssl=on', 'listen_addresses=127.0.0.1,127.0.0.2', `port=${port}`);
    await server.restart();
  });
  afterAll(() => server.stop());

  const ADD_CA = 'Add sslrootcert=FILE to the URL';
  test.each([
    ['', '127.0.0.1', 'add sslmode=verify-full to the URL'],
    ['sslmode=disable', '127.0.0.1', 'add sslmode=verify-full to the URL'],
    ['sslmode=allow', '127.0.0.1', ADD_CA],
    ['sslmode=prefer', '127.0.0.1', ADD_CA],
    ['sslmode=require', '127.0.0.1', ADD_CA],
    ['sslmode=verify-ca', '127.0.0.1', ADD_CA],
    ['sslmode=verify-full', '127.0.0.1', ADD_CA],
    ['sslrootcert=other.pem', '127.0.0.1', ADD_CA],
    ['sslmode=verify-ca&uselibpqcompat=true&sslrootcert=other.pem', '127.0.0.1', ADD_CA],
    ['sslrootcert=missing.pem', '127.0.0.1', "missing.pem'. Correct sslrootcert"],
    ['sslrootcert=/', '127.0.0.1', 'Correct sslrootcert'],
    ['sslrootcert=system', '127.0.0.1', 'Replace sslrootcert=system in the URL by sslmode='],
    ['sslrootcert=ca.pem', '127.0.0.2', 'set sslmode=verify-ca&uselibpqcompat=true'],
  ])('with ?%s at %s, nodes and commands fail and say: %s', async (query, host, remedy) => {
    spyOnWarnings();
    const url = urlWith(query, host);
    const error = await LocalNode.start({ store: postgresStore(url) }).catch((thrown) => thrown);
    expect(error).toMatchObject({ reason: 'store', cause: { reason: 'unreachable' } });
    const called = await callProgram(['members', '--store', url]);
    expect(called.code).toBe(3);
    const opened = await openStore(url);
    const direct = await opened.postgres?.withClient(async () => 'connected').catch(String);
    await opened.close();
    for (const text of [error.message, called.stderr, direct]) {
      expect(text).toContain(remedy);
      expect(text).not.toContain('hunter2');
    }
  });

  test.each([
    [
      blockOf('docs/production/databases.md', 'sslrootcert').trim().split('?')[1] ?? '',
      '127.0.0.1',
    ],
    ['sslmode=require&sslrootcert=ca.pem', '127.0.0.1'],
    ['sslmode=verify-ca&uselibpqcompat=true&sslrootcert=ca.pem', '127.0.0.2'],
    ['sslmode=no-verify', '127.0.0.2'],
  ])('with ?%s at %s, nodes and commands connect', async (query, host) => {
    spyOnWarnings();
    const url = urlWith(query, host);
    const node = await LocalNode.start({ store: postgresStore(url) });
    const { code, stdout } = await callProgram(['members', '--store', url]);
    expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining(node.id) });
  });

  test('with a space after sslmode=disable, a node connects with TLS, as in earlier releases', async () => {
    spyOnWarnings();
    const store = postgresStore(urlWith('sslrootcert=ca.pem&sslmode=disable ', '127.0.0.1'));
    expect((await LocalNode.start({ store })).cluster.getStatus()).toBe('running');
  });

  test('with channel_binding=require, a proxy with a certificate of its own is detected', async () => {
    spyOnWarnings();
    const { key, cert } = new CertificateAuthority('proxy').issue('proxy', 'IP:127.0.0.1');
    // Each side sends a request for TLS, or its answer, before the handshake.
    const proxy = createServer((near) => {
      near
        .on('error', () => {})
        .once('data', (request) => {
          const far = connect(port, '127.0.0.1').on('error', () => {});
          far.write(request);
          far.once('data', (answer) => {
            near.write(answer);
            const client = new TLSSocket(near, { isServer: true, key, cert });
            const database = connectTls({ socket: far, rejectUnauthorized: false });
            pipeline(client, database, client, () => {});
          });
        });
    });
    const proxyPort = await freePort();
    await once(proxy.listen(proxyPort, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const open = async (query: string, at: number) => {
      const store = postgresStore(urlWith(`sslmode=no-verify&${query}`, '127.0.0.1', at));
      await (await store.open('shop', systemClock)).close();
    };
    await open('channel_binding=require', port);
    await open('channel_binding=disable', proxyPort);
    await expect(open('channel_binding=require', proxyPort)).rejects.toThrow(
      'SCRAM channel binding check failed',
    );
  });

  test.each([
    ['hunter2', 'hunter3', 'password authentication failed for user "shop"'],
    ['/shop?', '/postgres?', 'database "postgres", SSL encryption'],
  ])('a refusal that has nothing to do with TLS gets no advice on it', async (from, to, end) => {
    const store = postgresStore(urlWith('sslrootcert=ca.pem').replace(from, to));
    await expect(store.open('shop', systemClock)).rejects.toThrow(new RegExp(`${end}$`));
  });

  test(
    'a guest and a command join through the store over a round trip of 300 ms',
    LONG,
    async () => {
      const weather = { delayMs: 150, jitterMs: 0, loss: 0, duplicate: 0, seed: 1 };
      const proxy = await WeatherProxy.open(port, weather);
      onTestFinished(() => proxy.close());
      const query = 'sslrootcert=ca.pem&connect_timeout=30&schema=far';
      // Nothing listens at the advertised port, so only the store leads to the node.
      const node = await LocalNode.start({
        store: postgresStore(urlWith(query)),
        clusterSecret,
        links: 'store',
        advertisePort: await freePort(),
      });
      const far = urlWith(query, '127.0.0.1', proxy.port);
      const [guest, called] = await Promise.all([
        createGuest({ store: postgresStore(far), clusterSecret, links: 'store' }),
        callProgram(['members', '--store', far, '--timeout', '60'], {
          CHARTMESH_SECRET: clusterSecret,
        }),
      ]);
      onTestFinished(() => guest.stop());
      expect(guest.getConnectedNodes().map(({ id }) => id)).toEqual([node.id]);
      expect(called).toEqual({ code: 0, stdout: expect.stringContaining(node.id), stderr: '' });
    },
  );
});

describePostgres('a connection string', () => {
  const lab = usePostgres();
  const urlOf = ({ database = 'postgres', user = 'test' }: pg.ClientConfig, query = '') =>
    `postgres://${user}:hunter2@localhost/${database}?host=${lab.server.options.host}&${query}`;

  test('that requires TLS is refused by a server without TLS, instead of connecting unencrypted', async () => {
    const url = urlOf({}, 'sslmode=verify-full');
    const remedy = 'on a trusted network, set sslmode=disable in the URL';
    await expect(LocalNode.start({ store: postgresStore(url) })).rejects.toThrow(remedy);
    expect((await callProgram(['members', '--store', url])).stderr).toContain(remedy);
  });

  test('sets the connect timeout of nodes, pools and commands', async () => {
    const relay = await lab.relay();
    relay.gate = new Promise(() => {});
    const url = urlOf({}, `port=${relay.options.port}&connect_timeout=0.05`);
    const text = 'within 50 ms (`connectionTimeoutMillis` of the pool, or connect_timeout=';
    await expect(LocalNode.start({ store: postgresStore(url) })).rejects.toThrow(text);
    await expect(lab.open({ connectionString: url })).rejects.toThrow(text);
    expect((await callProgram(['members', '--store', url])).stderr).toContain(text);
    const opened = await openStore(url);
    await expect(opened.postgres?.withClient(async () => {})).rejects.toThrow('timeout');
    await opened.close();
    const own = lab.open({ connectionString: url, connectionTimeoutMillis: 20 });
    await expect(own).rejects.toThrow('no connection within 20 ms');
  });

  test('with `connect_timeout` waits for a database that needs longer than 3 s to wake', async () => {
    const relay = await lab.relay();
    const url = urlOf(await lab.database(), `port=${relay.options.port}`);
    const impatient = lab.open(postgresStore(url));
    relay.gate = impatient.catch(() => {});
    const node = await LocalNode.start({ store: postgresStore(`${url}&connect_timeout=0`) });
    await expect(impatient).rejects.toThrow('no connection within 3000 ms');
    await node.cluster.stop();
  });

  test('causes a warning if its `schema` has no tables while another schema has entities of the cluster', async () => {
    const database = await lab.database();
    const url = urlOf(database, 'schema=shop');
    const before = await LocalNode.start({
      store: postgresStore(new pg.Pool({ connectionString: url })),
    });
    await entities(before.cluster, counters).get('c').ask({ type: 'add' });
    await before.cluster.stop();
    const warned = spyOnWarnings();

    await lab.open(postgresStore(url, { schema: 'of another cluster' }), 'other');
    const user = await lab.role();
    await lab.sql(database, `create schema own authorization ${user}`);
    await lab.open(postgresStore(urlOf({ ...database, user }, 'schema=own')), 'default');
    expect(warned.mock.calls).toEqual([]);

    await lab.open(postgresStore(url), 'default');
    await lab.open(postgresStore(url), 'default');
    expect(warned.mock.calls).toEqual([
      [
        expect.stringContaining(
          `the schema "public" has entities of the cluster "default". To use these, pass { schema: "public" }`,
        ),
        { code: 'CHARTMESH_STORE_SCHEMA' },
      ],
    ]);
  });
});
