import { existsSync, readFileSync } from 'node:fs';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';
import { freePort } from '../../support/free-port.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { StoreNode } from '../../support/store-node.ts';

const SECRET = 'the secret of the whole shop';

/**
 * Starts a node with an explicit address. The default addresses need a host of their own, so
 * test/processes/networks/store.test.ts tests those.
 */
async function startNode(store: string, clusterSecret = SECRET) {
  const port = await freePort();
  const node = new StoreNode({ store, clusterSecret, host: '127.0.0.1', port });
  return Object.assign(node, { id: `node@127.0.0.1:${port}` });
}

/**
 * Runs several nodes and commands on the store. `contents` returns everything in the store as one
 * string.
 */
async function runShop(store: string, contents: () => Promise<string>) {
  const [a, b] = await Promise.all([startNode(store), startNode(store)]);
  await Promise.all([a, b].map((node) => Promise.all([node.started(), node.until(/peers 1/)])));
  expect(await a.add()).toMatch(/^1 /);
  const wrong = await startNode(store, 'the secret of another shop');
  await wrong.started();
  await expect.poll(() => wrong.stderr).toMatch(/CHARTMESH_APART.*\(auth: .*same clusterSecret/);
  expect(await b.add()).toBe('2 null');
  expect(await contents()).toContain(a.id);
  expect(await contents()).not.toContain(SECRET);

  const env = { CHARTMESH_STORE: store, CHARTMESH_SECRET: SECRET };
  expect(await callProgram(['ask', 'counters/k-0', 'add'], env)).toMatchObject({ stdout: '3\n' });
  const seen = await callProgram(['doctor', '--store', store], {
    ...env,
    CHARTMESH_STORE: 'no.db',
  });
  expect(seen.stdout).toContain(`${wrong.id}: the node lacks a link to a live node of its store`);
  const refused = await callProgram(['members', '--store', store]);
  expect(refused).toMatchObject({ code: 3, stderr: expect.stringContaining('CHARTMESH_SECRET') });

  a.child.kill('SIGKILL');
  await b.until(/peers 1.*peers 0/s);
  expect(await b.add()).toMatch(/^4,3 /);
  expect(a.stderr + b.stderr).not.toContain('CHARTMESH');
  for (const node of [wrong, b]) node.child.kill('SIGTERM');
  expect([await wrong.exit(), await b.exit()]).toEqual([0, 0]);
}

describe('processes on one SQLite file', () => {
  test('find each other, exclude one with a wrong secret, and exit by themselves', async () => {
    const file = newFile();
    const files = () => [file, `${file}-wal`].map((each) => readFileSync(each, 'latin1')).join();
    await runShop(file, async () => files());
  });

  test('a command with a misspelt `--store` fails, and does not create the file', async () => {
    const file = newFile();
    const { code, stderr } = await callProgram(['members', '--store', file]);
    expect([code, existsSync(file)]).toEqual([2, false]);
    expect(stderr).toContain('there is no file');
  });
});

describePostgres('processes on one PostgreSQL database', () => {
  let server: PostgresServer;
  const urlOf = (database: string) => `postgres://test@/${database}?host=${server.options.host}`;
  beforeAll(async () => {
    server = await PostgresServer.start();
  });
  afterAll(() => server.stop());

  test('find each other, exclude one with a wrong secret, and exit by themselves', async () => {
    await runShop(urlOf('postgres'), () => server.tool('pg_dump', ['postgres']));
  });

  test('a command whose `--store` names another database fails, and creates no tables there', async () => {
    const { code, stderr } = await callProgram(['members', '--store', urlOf('template1')]);
    expect([code, stderr]).toEqual([3, expect.stringContaining('it has no table chartmesh_node')]);
    const client = new pg.Client(urlOf('template1'));
    await client.connect();
    const { rows } = await client.query("select from pg_class where relname like 'chartmesh%'");
    await client.end();
    expect(rows).toEqual([]);
  });

  test('notice a killed peer even while the server is down, although no new node can start then', async () => {
    const store = urlOf('postgres');
    const [a, b] = await Promise.all([startNode(store), startNode(store)]);
    await Promise.all([a, b].map((node) => Promise.all([node.started(), node.until(/peers 1/)])));
    await server.crash();
    const late = await startNode(store);
    expect(await late.exit()).toBe(1);
    expect(late.stderr).toContain('could not start (store): The postgres store cannot be reached');
    expect(b.stdout).not.toMatch(/peers 1.*peers 0/s);
    a.child.kill('SIGKILL');
    await b.until(/peers 1.*peers 0/s);
    b.child.kill('SIGTERM');
    expect(await b.exit()).toBe(0);
  });
});
