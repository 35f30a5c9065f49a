/** A fresh store for one test, and the nodes of both builds that use it. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { blake2b } from '@noble/hashes/blake2.js';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest';
import { freePort } from '../../harness/free-port.mjs';
import { openDatabase } from '../../src/durable/store/sqlite/driver.ts';
import { type ClusterConfig, NodeId } from '../../src/index.ts';
import { describePostgres, PostgresServer } from '../support/postgres-server.ts';
import { type App, type AppProgram, runApp } from './app.ts';
import type { Effect, KindName, Place } from './kinds.mjs';
import { type Build, Member, type StartedMember } from './member.ts';

type Row = Readonly<Record<string, unknown>>;

export const SECRET = 'a secret that both builds share';
const CONFIG = {
  clusterSecret: SECRET,
  // Each test process has its own address, so that no other one takes the port of an ended node.
  host: `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`,
  // A busy machine must not look like a dead node.
  heartbeatMissThreshold: 60,
};
const ALL: readonly KindName[] = ['tellers', 'ledgers', 'orders'];

const SHARDS = 256;

type ClusterTests = (openCluster: () => Promise<MixedCluster>) => void;

interface AppOptions<TInput> {
  /** The second argument of the program. */
  readonly input?: TInput;
  readonly config?: Partial<ClusterConfig>;
  /** An ended node, whose name and port the new one takes so that it need not wait for a lease. */
  readonly replaces?: StartedMember;
}

/** The same tests for PostgreSQL and for SQLite. */
export function describeStores(tests: ClusterTests): void {
  describePostgresClusters(tests);
  describe('in SQLite', () => tests(async () => sqliteCluster()));
}

export function describePostgresClusters(tests: ClusterTests): void {
  describePostgres('in PostgreSQL', () => {
    let server: PostgresServer;
    let databases = 0;
    beforeAll(async () => {
      server = await PostgresServer.start();
    });
    afterAll(() => server?.stop());
    tests(async () => {
      databases += 1;
      const database = `site_${databases}`;
      await queryPostgres(server.options, `create database ${database}`);
      return new MixedCluster(() => ({ ...server.options, database }));
    });
  });
}

export const sqliteCluster = () => new MixedCluster((folder) => join(folder, 'entities.db'));

export class MixedCluster {
  readonly #place: Place;
  readonly #members: StartedMember[] = [];
  readonly #guests: Member[] = [];

  constructor(storeIn: (folder: string) => Place['store']) {
    const folder = mkdtempSync(join(tmpdir(), 'chartmesh-upgrade-'));
    this.#place = { store: storeIn(folder), effects: join(folder, 'effects') };
    onTestFinished(async () => {
      await Promise.all([...this.#members, ...this.#guests].map((member) => member.kill()));
      rmSync(folder, { recursive: true });
    });
  }

  /** The options of `pg`, or the path of the SQLite file. */
  get store(): Place['store'] {
    return this.#place.store;
  }

  /** Resolves once the node serves. Its seeds are the nodes that run at that time. */
  start(build: Build, serves = ALL, config: Partial<ClusterConfig> = {}): Promise<StartedMember> {
    const seeds = this.#members.filter(({ isRunning }) => isRunning).map(({ id }) => id);
    return this.#start(
      build,
      { ...config, nodeName: `n${this.#members.length + 1}`, seeds },
      serves,
    );
  }

  /**
   * Starts today's build with the name and port of an ended node, so that it need not wait for that
   * node's lease to expire.
   */
  upgrade(ended: StartedMember): Promise<StartedMember> {
    const { name, port } = NodeId.components(ended.id);
    return this.#start('today', { nodeName: name, port }, ALL);
  }

  async #start(build: Build, config: ClusterConfig, serves: readonly KindName[]) {
    const port = config.port ?? (await freePort(CONFIG.host));
    const member = await Member.start(build, { ...CONFIG, ...config, port });
    this.#members.push(member);
    await member.run(({ kinds }, place, names) => kinds.serve(place, names), this.#place, serves);
    return member;
  }

  /**
   * Starts a node that finds the others in the store, and serves shop.mjs. It takes the name and
   * port of `ended`, so that it need not wait for the lease of that node to expire.
   */
  async startShop(build: Build, name: string, ended?: StartedMember): Promise<StartedMember> {
    const { effects } = this.#place;
    const member = await this.#join(build, name, ended);
    await member.run(({ shop }, ...args) => shop.serve(...args), ...([effects, name] as const));
    return member;
  }

  /** Starts a node that finds the others in the store, and runs a program of the test. */
  async startApp<T, TInput>(
    build: Build,
    name: string,
    program: AppProgram<T, TInput>,
    { input, config, replaces }: AppOptions<TInput> = {},
  ): Promise<StartedMember & App<T>> {
    const member = await this.#join(build, name, replaces, config);
    return runApp(member, program, { ...this.#place, name, input, isGuest: false });
  }

  /** Like `startApp`, but the `cluster` of the program is a guest. */
  async startGuest<T>(build: Build, program: AppProgram<T>): Promise<Member & App<T>> {
    const member = await Member.fork(build);
    this.#guests.push(member);
    const options = { name: 'guest', isGuest: true, clusterSecret: SECRET };
    return runApp(member, program, { ...this.#place, ...options });
  }

  async #join(build: Build, name: string, ended?: StartedMember, config?: Partial<ClusterConfig>) {
    const { name: nodeName, port } = ended
      ? NodeId.components(ended.id)
      : { name, port: await freePort(CONFIG.host) };
    const { store } = this.#place;
    const member = await Member.start(build, { ...CONFIG, nodeName, port, ...config }, store);
    this.#members.push(member);
    await this.query('create table if not exists audit (key text, seq integer, type text)');
    return member;
  }

  /**
   * Waits until these nodes share the kind evenly. Resolves to a function that returns a new key
   * whose entity runs on the given node, for as long as no node joins or leaves.
   */
  async keysOf(kind: string, nodes: readonly StartedMember[]) {
    let rows: readonly Row[] = [];
    const shardsOf = ({ id }: StartedMember) =>
      rows.filter(({ name }) => name === id).map(({ shard }) => Number(shard));
    const isEven = async () => {
      rows = await this.query(`select shard, name from chartmesh_shard
        join chartmesh_life using (cluster, life) where kind = '${kind}' and not gone`);
      const counts = nodes.map((node) => shardsOf(node).length);
      const total = counts.reduce((sum, count) => sum + count);
      return total === SHARDS && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await expect.poll(isEven, { interval: 100 }).toBe(true);
    const candidates = Array.from({ length: 1_000 }, (_, index) => `k${index}`);
    return (node: StartedMember): string => {
      const shards = shardsOf(node);
      const index = candidates.findIndex((key) => shards.includes(shardOf(key)));
      if (index === -1) throw new Error(`no further key of ${kind} runs on ${node.id}`);
      return String(candidates.splice(index, 1)[0]);
    };
  }

  effects(): readonly Effect[] {
    const { effects } = this.#place;
    const lines = existsSync(effects) ? readFileSync(effects, 'utf8').split('\n') : [];
    return lines.slice(0, -1).map((line) => JSON.parse(line));
  }

  /** Reads the entities from their table, which does not wake them as a call would. */
  list(kind: string): Promise<readonly Row[]> {
    return this.query(`select key, state, since, due, halted from chartmesh_entity
      where kind = '${kind}' and body is not null order by key`);
  }

  async query(text: string): Promise<readonly Row[]> {
    const { store } = this.#place;
    if (typeof store !== 'string') return queryPostgres(store, text);
    const database = openDatabase(store);
    try {
      database.exec('pragma busy_timeout = 30000');
      // better-sqlite3 refuses `all` for a statement that returns no rows.
      if (/^\s*(select|with)\b/i.test(text)) return database.prepare(text).all({}) as Row[];
      database.exec(text);
      return [];
    } finally {
      database.close();
    }
  }
}

/** Resolves to the answer, or to the reason of the failure. */
export function ask(member: Member, kind: KindName, key: string, event: object, once?: string) {
  return member.run(
    ({ kinds }, name, id, message, options) =>
      kinds
        .of(name)
        .get(id)
        .ask(message, options)
        .catch(({ reason }) => ({ failed: reason })),
    kind,
    key,
    event,
    { timeoutMs: 30_000, ...(once === undefined ? {} : { once }) },
  );
}

export function snapshot(member: Member, kind: KindName, key: string) {
  return member.run(({ kinds }, name, id) => kinds.of(name).get(id).snapshot(), kind, key);
}

/** Stops the node as a deploy does. */
export async function stop(member: Member): Promise<void> {
  await member.run(({ cluster }) => cluster.stop());
  await member.kill();
}

/**
 * The shard of a key, as the stored format defines it: the 8-byte BLAKE2b digest as a big-endian
 * number, modulo 256.
 */
function shardOf(key: string): number {
  return Number(blake2b(Buffer.from(key), { dkLen: 8 }).at(-1));
}

async function queryPostgres(options: object, text: string): Promise<readonly Row[]> {
  const client = new pg.Client(options);
  await client.connect();
  try {
    return (await client.query(text)).rows;
  } finally {
    await client.end();
  }
}
