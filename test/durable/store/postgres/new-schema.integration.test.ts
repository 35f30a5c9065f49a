/** Where a node refuses to create its tables, and the remedies that its errors name. */
import { readFileSync } from 'node:fs';
import { beforeEach, expect, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import {
  defineKind,
  type EntityStore,
  entities,
  postgresStore,
} from '../../../../src/durable/index.ts';
import { callProgram } from '../../../support/call-program.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const orders = defineKind({ name: 'orders', machine: createMachine({}) });
const parcels = defineKind({ name: 'parcels', machine: createMachine({}) });
const SCHEMAS = `select nspname from pg_namespace where nspname !~ '^(pg_|information_)' order by 1`;
const TABLES = `select from pg_class where relname ~ '^chartmesh_'`;

/** Starts a node, and returns whether it finds the order. The order exists afterwards. */
async function hasOrder(store: EntityStore, own?: EntityStore): Promise<boolean> {
  const { cluster } = await LocalNode.start({ store });
  try {
    const served = entities(cluster, orders, { store: own });
    await served.started;
    const isFound = (await served.get('o').snapshot()) !== undefined;
    await served.create('o', undefined, { ifExists: 'keep' });
    return isFound;
  } finally {
    await cluster.stop();
  }
}

describePostgres('the first start in a PostgreSQL schema', () => {
  const lab = usePostgres();
  let url: string;
  let sql: (text: string) => Promise<readonly unknown[][]>;
  const inSchema = (schema: string) => postgresStore(url, { schema });

  beforeEach(async () => {
    const database = await lab.database();
    url = `postgres://test@/${database.database}?host=${lab.server.options.host}`;
    sql = (text) => lab.sql(database, text);
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    lab.atEnd(() => warned.mockRestore());
  });

  test.each([
    'in schema public grant select on tables to ROLE',
    'grant insert on tables to ROLE',
    'grant select on tables to public',
  ])('is refused without `schema` after `alter default privileges %s`', async (grant) => {
    await sql(`alter default privileges ${grant.replace('ROLE', await lab.role())}`);
    for (const typed of [url, `${url}&schema=public`]) {
      await expect(hasOrder(postgresStore(typed))).rejects.toMatchObject({
        cause: { code: 'STORE_SETUP' },
        hint: expect.stringContaining("Pass { schema: 'chartmesh' }"),
      });
    }
    expect(await sql(TABLES)).toEqual([]);
    expect(await hasOrder(inSchema('chartmesh'))).toBe(false);
  });

  test('is not refused for default privileges that do not apply to its tables', async () => {
    const [owner, reader] = [await lab.role(), await lab.role()];
    await sql(`create schema other;
      alter default privileges for role ${owner} grant select on tables to ${reader};
      alter default privileges in schema other grant select on tables to ${reader};
      alter default privileges grant execute on functions to ${reader};
      alter default privileges in schema public grant all on tables to current_user`);
    expect(await hasOrder(postgresStore(url))).toBe(false);
  });

  test('may choose `public`, whose tables then need no option, and the reference’s query shows their readers', async () => {
    const [reader] = [await lab.role(), await lab.role()];
    await sql(`alter default privileges grant select on tables to ${reader}`);
    expect(await hasOrder(inSchema('public'))).toBe(false);
    expect(await hasOrder(postgresStore(url))).toBe(true);
    const rules = readFileSync('scripts/reference/rules/postgresStore.md', 'utf8');
    const rows = await sql(/select c\.oid::regclass[^`]+/.exec(rules)?.[0] ?? '');
    expect(rows).toContainEqual(['chartmesh_entity', `${reader}, test`]);
  });

  test.each(['public', 'chartmesh'])(
    'is refused in a missing schema while %s has entities, until the schema is created',
    async (usual) => {
      await hasOrder(inSchema(usual));
      const before = await sql(SCHEMAS);
      const { cause, hint } = await hasOrder(inSchema('shop')).catch((error) => error);
      expect(cause.code).toBe('STORE_SETUP');
      expect(hint).toContain(`pass { schema: "${usual}" }`);
      expect(await sql(SCHEMAS)).toEqual(before);
      await sql(hint.slice(hint.indexOf('create schema')));
      expect(await hasOrder(inSchema('shop'))).toBe(false);
    },
  );

  test('is refused without `schema` while `chartmesh` has entities, until `public` is chosen', async () => {
    await hasOrder(inSchema('chartmesh'));
    const { hint } = await hasOrder(postgresStore(url)).catch((error) => error);
    expect(hint).toMatch(
      /pass \{ schema: "chartmesh" \}.+ To begin empty, pass \{ schema: 'public' \}/,
    );
    expect(await hasOrder(inSchema('chartmesh'))).toBe(true);
    expect(await hasOrder(inSchema('public'))).toBe(false);
  });

  test('of a kind’s own store begins empty after the SQL in its refusal, which names the schema', async () => {
    await hasOrder(inSchema('chartmesh'));
    const own = postgresStore(lab.pool(await lab.database()));
    const { hint } = await hasOrder(inSchema('chartmesh'), own).catch((error) => error);
    await sql(hint.slice(hint.indexOf('delete from')));
    expect(await hasOrder(inSchema('chartmesh'), own)).toBe(false);
  });

  test('of a new kind’s own store warns of other kinds’ entities, since those kinds may follow it', async () => {
    await hasOrder(inSchema('public'));
    const { cluster } = await LocalNode.start({ nodeName: 'a' });
    await entities(cluster, parcels, { store: inSchema('own') }).started;
    expect(process.emitWarning).toHaveBeenCalledWith(
      expect.stringContaining('"public" has entities'),
      {
        code: 'CHARTMESH_STORE_SCHEMA',
      },
    );
    await cluster.stop();
  });

  test('is not refused beside entities of another cluster, or in a tenant’s schema', async () => {
    await hasOrder(inSchema('ann'));
    expect(await hasOrder(inSchema('chartmesh'))).toBe(false);
    const { cluster } = await LocalNode.start({ store: inSchema('bob'), clusterName: 'bob' });
    await cluster.stop();
  });

  test('of a kind’s own store is refused only for a kind with entities, also for a post', async () => {
    await hasOrder(inSchema('chartmesh'));
    const { cluster } = await LocalNode.start({
      store: postgresStore(lab.pool(await lab.database())),
    });
    const refused = entities(cluster, orders, { store: inSchema('orders') });
    await expect(refused.started).rejects.toThrow('would begin empty in the schema "orders"');
    await expect(refused.get('o').post({ type: 'pay' })).rejects.toMatchObject({ delivered: 'no' });
    await entities(cluster, parcels, { store: inSchema('parcels') }).create('p');
    expect(await sql(SCHEMAS)).toEqual([['chartmesh'], ['parcels'], ['public']]);
    await cluster.stop();
  });

  test('of a kind’s own store finds the entities after `chartmesh move`', async () => {
    await hasOrder(postgresStore(url));
    const start = () => hasOrder(postgresStore(url), inSchema('orders'));
    await expect(start()).rejects.toMatchObject({
      hint: expect.stringContaining('chartmesh move'),
    });
    const words = ['move', 'orders', '--store', url, '--to', `${url}&schema=orders`, '--yes'];
    expect(await callProgram(words, {})).toMatchObject({ code: 0 });
    expect(await start()).toBe(true);
  });

  test('finds the entities of a URL with a second ? once their schema is renamed', async () => {
    await hasOrder(inSchema('shop?sslmode=disable'));
    const start = async (joint: string) =>
      hasOrder(postgresStore(`${url}&schema=shop${joint}sslmode=disable`));
    const { hint } = await start('?').catch((error) => error);
    const rename: string = hint.slice(hint.indexOf('alter schema'));
    await sql(rename.replaceAll('NAME', 'shop').replace('REST', 'sslmode=disable'));
    expect(await start('&')).toBe(true);
  });
});
