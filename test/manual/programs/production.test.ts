/** The programs of docs/production run as they are written. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { blockOf, everyBlockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

const run = (source: string, variables = {}) =>
  runFiles({ 'main.ts': source }, 'main.ts', { env: { ...process.env, ...variables } });

const get = (port: number, path: string) => fetch(`http://127.0.0.1:${port}${path}`);

/**
 * Makes a program of the manual listen on loopback only. As written it listens on all interfaces,
 * which a test must not do.
 */
function onLoopback(source: string): string {
  const node = replaced(source, 'Cluster.start({', "$& host: '127.0.0.1',");
  return replaced(node, /(?<=listen\()\w+/, "$&, '127.0.0.1'");
}

test('deploys: a running step finishes once while its node stops', async () => {
  const program = run(blockOf('docs/production/deploys.md', 'startNode'));
  expect(await program.exit(), program.log).toBe(0);
  expect([program.stdout]).toEqual(everyBlockOf('docs/production/deploys.md', 'text'));
  expect(program.stderr).toBe('');
});

test('checklist: two nodes without a database become ready, and stop on SIGTERM', async () => {
  const source = onLoopback(blockOf('docs/production/checklist.md', 'healthHandler'));
  const ports = [await freePort(), await freePort()];
  const SEEDS = ports.map((port) => `127.0.0.1:${port}`).join();
  const shared = { SEEDS, CHARTMESH_SECRET: 'x'.repeat(32) };
  const nodes = [];
  for (const port of ports) {
    const health = await freePort();
    const onPort = replaced(source, 'seeds: SEEDS,', `$& port: ${port},`);
    nodes.push(run(onPort, { ...shared, NODE_NAME: `greeter-${port}`, PORT: `${health}` }));
    await expect.poll(async () => (await get(health, '/readyz')).status).toBe(200);
  }
  for (const node of nodes) {
    node.child.kill('SIGTERM');
    expect(await node.exit(), node.log).toBe('SIGTERM');
  }
});

test('checklist: a process is live while its node waits for another one, and is ready only after `serve`', async () => {
  const [port, health] = [await freePort(), await freePort()];
  const source = onLoopback(blockOf('docs/production/checklist.md', 'healthHandler'));
  const waiting = replaced(source, 'seeds: SEEDS,', `$& port: ${port}, waitForNodes: 2,`);
  const held = replaced(
    waiting,
    'await Cluster.actors.serve',
    `await new Promise((resolve) => {
      process.once('SIGUSR2', resolve);
      console.log('started');
    });
    $&`,
  );
  const [seed, clusterSecret] = [`127.0.0.1:${port}`, 'x'.repeat(32)];
  const variables = { SEEDS: seed, CHARTMESH_SECRET: clusterSecret, PORT: `${health}` };
  const program = run(held, { ...variables, NODE_NAME: 'greeter' });
  const statuses = () =>
    Promise.all(['/livez', '/readyz'].map(async (path) => (await get(health, path)).status));
  await expect.poll(async () => (await get(health, '/readyz')).text()).toContain('waiting for');
  expect(await statuses()).toEqual([200, 503]);

  const { cluster } = await LocalNode.start({ nodeName: 'b', seeds: [seed], clusterSecret });
  await program.until(/started/);
  expect(await statuses()).toEqual([200, 503]);

  program.child.kill('SIGUSR2');
  await expect.poll(statuses).toEqual([200, 200]);
  expect(await cluster.actors.service('greeters').ask('greet', 'Ann')).toBe('Hello, Ann');
});

describe('monitoring', () => {
  test('the program of the page serves its readiness check, and its metrics count an order that is stuck', async () => {
    const [metrics, health] = [await freePort(), await freePort()];
    const source = onLoopback(blockOf('docs/production/monitoring.md', 'PrometheusExporter'))
      .replace('port: 9464', `host: '127.0.0.1', port: ${metrics}`)
      .replace('8080', `${health}`)
      .replace("nodeName: 'shop',", "store: sqliteStore('orders.db'),");
    const program = run(`${source}
      import { defineKind, entities, sqliteStore } from 'chartmesh/durable';
      import { createMachine } from 'xstate';
      const states = { packing: { meta: { stuckAfterMs: 1 } } };
      const machine = createMachine({ initial: 'packing', states });
      await entities(Cluster, defineKind({ name: 'orders', machine })).create('o-1');
      console.log('created');`);
    await program.until(/created/);
    await expect
      .poll(async () => (await get(metrics, '/metrics')).text())
      .toMatch(/^chartmesh_entity_stuck\{entity="orders",state="packing".*\} 1$/m);
    expect((await get(health, '/readyz')).status).toBe(200);
  });
});

describePostgres('on PostgreSQL', () => {
  async function startServer() {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const { host, user } = server.options;
    return { server, urlOf: (name: string) => `postgres://${user}@/${name}?host=${host}` };
  }

  test('checklist for entities: two production nodes become ready and stop on SIGTERM, and a staging node on their database fails to start', async () => {
    const { urlOf } = await startServer();
    const source = onLoopback(blockOf('docs/production/entity-checklist.md', 'healthHandler'));
    const shared = { DATABASE_URL: urlOf('postgres'), CHARTMESH_SECRET: 'x'.repeat(32) };
    const nodes = [];
    for (const port of [await freePort(), await freePort()]) {
      nodes.push(run(source, { ...shared, DEPLOY_ENV: 'production', PORT: `${port}` }));
      await expect.poll(async () => (await get(port, '/readyz')).status).toBe(200);
    }
    const staging = run(source, { ...shared, DEPLOY_ENV: 'staging' });
    expect(await staging.exit(), staging.log).toBe(1);
    expect(staging.stderr).toContain("reason: 'environment'");
    for (const node of nodes) {
      node.child.kill('SIGTERM');
      expect(await node.exit(), node.log).toBe(0);
    }
  });

  test('scaling: two kinds in two databases exchange a message', async () => {
    const { server, urlOf } = await startServer();
    await server.tool('createdb', ['parcels']);
    const program = run(blockOf('docs/production/scaling.md', 'PARCELS_URL'), {
      ORDERS_URL: urlOf('postgres'),
      PARCELS_URL: urlOf('parcels'),
    });
    expect(await program.exit(), program.log).toBe(0);
    expect(program.stdout).toBe(blockOf('docs/production/scaling.md', 'orders/o-1 pack'));
    expect(program.stderr).toBe('');
    const query = 'select kind from chartmesh.chartmesh_entity';
    const kindsIn = (name: string) => server.tool('psql', ['-At', '-d', name, '-c', query]);
    expect([await kindsIn('postgres'), await kindsIn('parcels')]).toEqual([
      'orders\n',
      'parcels\n',
    ]);
  });
});
