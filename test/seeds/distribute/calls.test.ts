/**
 * The calls and errors of distribute's cluster module, with real nodes on loopback. A name in
 * parentheses is that of distribute; docs/start/coming-from.md maps it to chartmesh.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  ClusterAlreadyStartedError,
  ClusterStartError,
  ConnectError,
  InvalidClusterConfigError,
  retryPolicy,
} from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import {
  collectWarnings,
  createNode,
  errorOf,
  onLoopback,
  peersOf,
  startNode,
} from '../support/nodes.ts';

const COOKIE = 'the timetable of the island ferries';

/** Starts a server that accepts connections and never answers. Resolves to its port. */
async function silentServer(): Promise<number> {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

describe('start (start_node)', () => {
  test('with a name and a secret gives a node that knows its id and has no peers', async () => {
    const port = await freePort();
    const harbour = await startNode('harbour', { port, clusterSecret: COOKIE });
    expect(harbour.getLocalNodeId()).toBe(`harbour@127.0.0.1:${port}`);
    expect(harbour.getConnectedNodes()).toEqual([]);
  });

  test('with an invalid name rejects with the reason (InvalidNodeName)', async () => {
    const error = await errorOf(startNode('night ferry'));
    expect(error).toBeInstanceOf(InvalidClusterConfigError);
    expect(error).toMatchObject({ reason: expect.stringMatching(/^nodeName .*"night ferry"/) });
  });

  test('accepts a secret of 255 characters, and rejects one of 256 (CookieTooLong)', async () => {
    const harbour = await startNode('harbour', { clusterSecret: 'f'.repeat(255) });
    expect(harbour.getStatus()).toBe('running');
    const error = await errorOf(startNode('ferry', { clusterSecret: 'f'.repeat(256) }));
    expect(error).toBeInstanceOf(InvalidClusterConfigError);
    expect(error).toMatchObject({ reason: expect.stringMatching(/^clusterSecret .*255/) });
  });

  test('on a running node rejects, and leaves the node as it was (AlreadyStarted)', async () => {
    const harbour = await startNode('harbour');
    const error = await errorOf(harbour.start(await onLoopback('ferry')));
    expect(error).toBeInstanceOf(ClusterAlreadyStartedError);
    expect([harbour.getStatus(), harbour.getLocalNodeInfo().name]).toEqual(['running', 'harbour']);
  });

  test('on a port in use rejects with port_in_use (NetworkError)', async () => {
    const ferry = createNode();
    const port = await silentServer();
    const error = await errorOf(ferry.start({ nodeName: 'ferry', host: '127.0.0.1', port }));
    expect(error).toBeInstanceOf(ClusterStartError);
    expect(error).toMatchObject({ reason: 'port_in_use' });
    expect(ferry.getStatus()).toBe('stopped');
  });
});

describe('connect', () => {
  test('to a node with the same secret makes each node list the other (nodes)', async () => {
    const harbour = await startNode('harbour', { clusterSecret: COOKIE });
    const ferry = await startNode('ferry', { clusterSecret: COOKIE });
    expect(await ferry.connect(harbour.getLocalNodeId())).toBe(harbour.getLocalNodeId());
    expect(peersOf(ferry)).toEqual(['harbour']);
    await expect.poll(() => peersOf(harbour)).toEqual(['ferry']);
  });

  test('to a port on which nothing listens rejects with refused (NodeNotFound)', async () => {
    const ferry = await startNode('ferry');
    const error = await errorOf(ferry.connect(`wreck@127.0.0.1:${await freePort()}`));
    expect(error).toBeInstanceOf(ConnectError);
    expect(error).toMatchObject({ reason: 'refused', retryable: true });
  });

  test('to a server that never answers rejects with timeout (ConnectTimeout)', async () => {
    const ferry = await startNode('ferry');
    const target = `fog@127.0.0.1:${await silentServer()}`;
    const error = await errorOf(ferry.connect(target, { timeoutMs: 50 }));
    expect(error).toBeInstanceOf(ConnectError);
    expect(error).toMatchObject({ reason: 'timeout', retryable: true });
  });

  test('to a node with another secret rejects with auth (ConnectNetworkError)', async () => {
    const warnings = collectWarnings();
    const harbour = await startNode('harbour', { clusterSecret: COOKIE });
    const yacht = await startNode('yacht', { clusterSecret: 'the logbook of a private yacht' });
    const error = await errorOf(yacht.connect(harbour.getLocalNodeId()));
    expect(error).toBeInstanceOf(ConnectError);
    expect(error).toMatchObject({ reason: 'auth', retryable: false });
    expect([peersOf(harbour), peersOf(yacht)]).toEqual([[], []]);
    await expect.poll(() => warnings).toContain('CHARTMESH_REFUSED');
  });

  test('to itself or to a connected node rejects, and changes nothing (ConnectIgnored)', async () => {
    const harbour = await startNode('harbour');
    const ferry = await startNode('ferry', { seeds: [harbour.getLocalNodeId()] });
    expect(await errorOf(ferry.connect(ferry.getLocalNodeId()))).toMatchObject({ reason: 'self' });
    expect(await errorOf(ferry.connect(harbour.getLocalNodeId()))).toMatchObject({
      reason: 'already_connected',
    });
    expect(peersOf(ferry)).toEqual(['harbour']);
  });
});

describe('ping', () => {
  test('of a running node is true, before and after connecting to it', async () => {
    const id = (await startNode('harbour')).getLocalNodeId();
    const ferry = await startNode('ferry');
    expect([await ferry.ping(id), peersOf(ferry)]).toEqual([true, []]);
    await ferry.connect(id);
    expect([await ferry.ping(id), peersOf(ferry)]).toEqual([true, ['harbour']]);
  });

  test('of a missing or silent node is false, and does not reject', async () => {
    const ferry = await startNode('ferry');
    expect(await ferry.ping(`wreck@127.0.0.1:${await freePort()}`)).toBe(false);
    const silent = `fog@127.0.0.1:${await silentServer()}`;
    expect(await ferry.ping(silent, { timeoutMs: 50 })).toBe(false);
  });
});

test('a policy of four attempts allows three retries, with delays that double (retry)', () => {
  const policy = retryPolicy.withMaxAttempts(retryPolicy.default(), 4);
  const attempts = [1, 2, 3, 4];
  expect(attempts.map((n) => retryPolicy.shouldRetry(policy, n))).toEqual([
    true,
    true,
    true,
    false,
  ]);
  expect(attempts.map((n) => retryPolicy.delayMs(policy, n))).toEqual([100, 200, 400, 800]);
});

test('a policy with jitter varies each delay between zero and the plain delay (retry)', () => {
  const policy = retryPolicy.defaultWithJitter();
  const delays = Array.from({ length: 100 }, () => retryPolicy.delayMs(policy, 3));
  expect(delays.filter((ms) => ms < 0 || ms > 400)).toEqual([]);
  expect(new Set(delays).size).toBeGreaterThan(10);
});
