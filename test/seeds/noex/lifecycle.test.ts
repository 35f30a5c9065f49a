/** What noex promises about the start and the stop of a single node. */
import { expect, test } from 'vitest';
import {
  CLUSTER_DEFAULTS,
  ClusterNotStartedError,
  InvalidClusterConfigError,
  NodeId,
} from '../../../src/index.ts';
import { createNode, errorOf, onLoopback, startNode } from '../support/nodes.ts';

test('start and stop pass through the four statuses, and a stopped node starts again', async () => {
  const station = createNode();
  const config = await onLoopback('summit');
  const statuses: string[] = [];
  const unsubscribe = station.onStatusChange((status) => statuses.push(status));
  expect(station.getStatus()).toBe('stopped');

  await station.start(config);
  expect(station.getStatus()).toBe('running');
  await station.stop();
  expect(station.getStatus()).toBe('stopped');
  expect(statuses).toEqual(['starting', 'running', 'stopping', 'stopped']);

  // The same port is free again, and a listener that has unsubscribed receives nothing more.
  unsubscribe();
  await station.start(config);
  expect(station.getStatus()).toBe('running');
  expect(statuses).toHaveLength(4);
});

test('a node with an empty list of seeds runs alone and describes itself', async () => {
  const config = await onLoopback('summit');
  const station = await startNode('summit', { ...config, seeds: [] });
  const id = `summit@127.0.0.1:${config.port}`;
  expect(station.getLocalNodeId()).toBe(id);
  expect(station.getLocalNodeInfo()).toMatchObject({
    id,
    host: '127.0.0.1',
    port: config.port,
    status: 'connected',
    processCount: 0,
    uptimeMs: expect.any(Number),
  });
  expect(station.getNodes()).toEqual([]);
  expect(station.getConnectedNodeCount()).toBe(0);
});

test.each([
  ['nodeName', '4winds', /^nodeName must start with a letter/],
  ['port', 70_000, /^port .*70000/],
])('start with the %s %s rejects with InvalidClusterConfigError', async (option, value, reason) => {
  const station = createNode();
  const error = await errorOf(station.start({ ...(await onLoopback('summit')), [option]: value }));
  expect(error).toBeInstanceOf(InvalidClusterConfigError);
  expect(error).toMatchObject({
    reason: expect.stringMatching(reason),
    message: expect.stringContaining(option),
  });
  expect(station.getStatus()).toBe('stopped');
});

test('before start, a query throws ClusterNotStartedError, but getStatus answers', () => {
  const station = createNode();
  expect(() => station.getNodes()).toThrow(ClusterNotStartedError);
  expect(() => station.getConnectedNodes()).toThrow(ClusterNotStartedError);
  expect(() => station.getLocalNodeId()).toThrow(ClusterNotStartedError);
  expect(station.getStatus()).toBe('stopped');
});

test('for an unknown node, getNode returns undefined and isNodeConnected false', async () => {
  const station = await startNode('summit');
  const unknown = NodeId.parse('glacier@127.0.0.1:7100');
  expect([station.getNode(unknown), station.isNodeConnected(unknown)]).toEqual([undefined, false]);
});

test('the default host, port, heartbeat and reconnect delays are those of noex', () => {
  expect(CLUSTER_DEFAULTS).toMatchObject({
    HOST: '0.0.0.0',
    PORT: 4369,
    HEARTBEAT_INTERVAL_MS: 5_000,
    HEARTBEAT_MISS_THRESHOLD: 3,
    RECONNECT_BASE_DELAY_MS: 1_000,
    RECONNECT_MAX_DELAY_MS: 30_000,
  });
});
