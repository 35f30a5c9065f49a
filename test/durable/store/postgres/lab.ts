/** A server for the tests of one file, with databases and sessions that end with each test. */
import { once } from 'node:events';
import { createConnection, createServer, type Socket } from 'node:net';
import pg from 'pg';
import { afterAll, afterEach, beforeAll } from 'vitest';
import type {
  EntityStore,
  ReadRequest,
  StoreSession,
} from '../../../../src/durable/store/entity-store.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { PostgresServer } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';

export const LIFE = 7;
export const SHARD = { kind: 'orders', shard: 3 };

export function read(session: StoreSession, key: string, more: Partial<ReadRequest> = {}) {
  return session.read({ ...SHARD, key, life: LIFE, was: null, ...more });
}

/**
 * Adds a dummy write without a lease to the writes of each tick, so that the store uses its
 * statement for batches instead of the one for a lone write.
 */
export function batching(store: EntityStore): EntityStore {
  const openUnchanged = store.open.bind(store);
  const open: EntityStore['open'] = async (...given) => {
    const session = await openUnchanged(...given);
    const write = session.write.bind(session);
    let hasCompany = false;
    session.write = (request) => {
      if (!hasCompany) write(newRecord(-1, 'company')).catch(() => {});
      hasCompany = true;
      process.nextTick(() => {
        hasCompany = false;
      });
      return write(request);
    };
    return session;
  };
  return Object.assign(store, { open });
}

/** An address whose server can change, like a DNS name. Open connections keep their server. */
export interface Relay {
  readonly options: pg.ClientConfig;
  target: PostgresServer;
  /** No reply gets through. */
  isSilent: boolean;
  /** Each new connection waits for this. */
  gate: Promise<unknown>;
  cut(): void;
}

/** To be called within `describePostgres`. */
export function usePostgres() {
  let server: PostgresServer;
  let count = 0;
  let endings: (() => unknown)[] = [];

  beforeAll(async () => {
    server = await PostgresServer.start();
  });
  afterAll(() => server.stop());
  afterEach(async () => {
    const all = endings.reverse();
    endings = [];
    for (const end of all) await end();
  });

  const lab = {
    get server() {
      return server;
    },

    atEnd(end: () => unknown): void {
      endings.push(end);
    },

    /** By default as the superuser. */
    async client(options: pg.ClientConfig = {}): Promise<pg.Client> {
      const client = new pg.Client({ ...server.options, ...options });
      // Tests stop the server.
      client.on('error', () => {});
      await client.connect();
      lab.atEnd(() => client.end());
      return client;
    },

    /** The rows of the last statement, from a connection that then ends. */
    async sql(options: pg.ClientConfig, text: string): Promise<readonly unknown[][]> {
      const client = await lab.client(options);
      const results = await client.query({ text, rowMode: 'array' }).finally(() => client.end());
      return [results].flat().at(-1)?.rows ?? [];
    },

    async database(settings = ''): Promise<{ readonly database: string }> {
      count += 1;
      const database = `test${count}`;
      await lab.sql({}, `create database ${database} ${settings}`);
      return { database };
    },

    async role(): Promise<string> {
      count += 1;
      const role = `role${count}`;
      await lab.sql({}, `create role ${role} login`);
      return role;
    },

    pool(options: pg.PoolConfig): pg.Pool {
      return new pg.Pool({ ...server.options, ...options });
    },

    async open(on: EntityStore | pg.PoolConfig, cluster = 'shop'): Promise<StoreSession> {
      const store = 'open' in on ? on : postgresStore(lab.pool(on));
      const session = await store.open(cluster, systemClock);
      lab.atEnd(() => session.close());
      return session;
    },

    /** A session whose lease owns all shards. */
    async owned(on: EntityStore | pg.PoolConfig): Promise<StoreSession> {
      const session = await lab.open(on);
      await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4);
      await session.claim(LIFE, await session.shards());
      return session;
    },

    /** Counts the server processes that stores use in a database. */
    async backends({ database }: pg.ClientConfig, condition = 'true'): Promise<number> {
      const [[backends] = []] = await lab.sql(
        {},
        `select count(*) from pg_stat_activity
         where datname = '${database}' and application_name = 'chartmesh' and ${condition}`,
      );
      return Number(backends);
    },

    async relay(): Promise<Relay> {
      count += 1;
      const port = 7_000 + count;
      const sockets = new Set<Socket>();
      const relay: Relay = {
        options: { port },
        target: server,
        isSilent: false,
        gate: Promise.resolve(),
        cut: () => {
          for (const socket of sockets) socket.destroy();
        },
      };
      const listener = createServer(async (near) => {
        sockets.add(near.on('error', () => {}));
        await relay.gate;
        if (near.destroyed) return;
        const far = createConnection(`${relay.target.options.host}/.s.PGSQL.5432`);
        near.on('close', () => far.destroy()).pipe(far);
        far.on('error', () => {}).on('close', () => near.destroy());
        far.on('data', (bytes) => void (relay.isSilent || near.write(bytes)));
      });
      await once(listener.listen(`${server.options.host}/.s.PGSQL.${port}`), 'listening');
      lab.atEnd(() => {
        relay.cut();
        listener.close();
      });
      return relay;
    },
  };
  return lab;
}
