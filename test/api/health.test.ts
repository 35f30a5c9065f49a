/**
 * `/livez` and `/readyz`, for each cause that `ready()` knows. They are tested with Express and
 * Fastify in test/package/health.test.ts.
 */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createCluster, healthHandler, type LocalCluster } from '../../src/index.ts';
import { meshTransport, Node } from '../../src/sharding/index.ts';
import { LocalNode } from '../support/local-node.ts';

async function addressOf(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  return `http://127.0.0.1:${port}`;
}

async function ask(url: string): Promise<readonly [status: number, body: unknown]> {
  const response = await fetch(url);
  expect(response.headers.get('content-type')).toBe('application/json');
  expect(response.headers.get('cache-control')).toBe('no-store');
  return [response.status, await response.json()];
}

const READY = { isReady: true, reason: null, detail: null };
const STOPPED = { isReady: false, reason: 'stopped', detail: 'the node does not run' };

test('`healthHandler` answers /livez and /readyz, and passes other paths to the next handler', async () => {
  const { cluster } = new LocalNode({ nodeName: 'a' });
  onTestFinished(() => cluster.stop());
  const health = healthHandler(cluster);
  const address = await addressOf(
    createServer((request, response) =>
      health(request, response, () => response.end('the service')),
    ),
  );
  expect(await ask(`${address}/readyz`)).toEqual([503, STOPPED]);
  expect(await ask(`${address}/livez`)).toEqual([200, { isAlive: true }]);
  await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
  expect(await ask(`${address}/readyz?verbose`)).toEqual([200, READY]);
  const head = await fetch(`${address}/readyz`, { method: 'HEAD' });
  expect([head.status, await head.text()]).toEqual([200, '']);
  expect(await (await fetch(address)).text()).toBe('the service');
  expect(await (await fetch(`${address}/?next=/readyz`)).text()).toBe('the service');
});

test('a server with only the health handler answers other paths with 404', async () => {
  const address = await addressOf(createServer(healthHandler(createCluster())));
  expect(await ask(`${address}/`)).toEqual([404, { error: 'request /livez or /readyz' }]);
  expect(await ask(`${address}/inside/readyz`)).toEqual([503, STOPPED]);
});

test('the handler refuses a value that is not a cluster', () => {
  const nothing: unknown = undefined;
  expect(() => healthHandler(nothing as LocalCluster)).toThrow('needs Cluster, or the result of');
});

test('/livez answers 503 when the node has failed permanently', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  const address = await addressOf(createServer(healthHandler(cluster)));
  cluster.actor.stop();
  const cause = {
    reason: 'broken',
    detail: 'the node has failed permanently: start a new process',
  };
  expect(await ask(`${address}/livez`)).toEqual([503, { isAlive: false, ...cause }]);
  expect(await ask(`${address}/readyz`)).toEqual([503, { isReady: false, ...cause }]);
});

test('a node is not ready while its shard server starts or stops', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  const transport = meshTransport(cluster);
  let finish = () => {};
  const handler = () =>
    new Promise<undefined>((resolve) => {
      finish = () => resolve(undefined);
    });
  const node = new Node({ transport, numShards: 8, handler });
  const ran = node.run();
  const isNot = (status: string) => {
    const detail = `the server of the shards is ${status}`;
    return { isReady: false, reason: 'shards', detail };
  };
  expect(cluster.ready()).toEqual(isNot('starting'));
  await node.started;
  expect(cluster.ready()).toEqual(READY);

  const request = transport.request({ shard: 1, type: 'wait' });
  await expect.poll(() => transport.load().working).toBe(1);
  const stopped = node.stop();
  await expect.poll(() => cluster.ready()).toEqual(isNot('stopping'));
  finish();
  await Promise.all([request, stopped, ran]);
  expect(cluster.ready()).toEqual(READY);
});
