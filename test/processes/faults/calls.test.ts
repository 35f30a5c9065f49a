import { createServer as createHttpServer } from 'node:http';
import { createServer, isIP, type Server, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type ConnectReason, createCluster } from '../../../src/index.ts';
import type { Resolver } from '../../../src/ports.ts';
import { systemResolver } from '../../../src/system/resolver.ts';
import { ChildNode } from '../../support/child-node.ts';
import { freePort } from '../../support/free-port.ts';
import type { Entry } from '../../support/journal.ts';
import { LocalNode } from '../../support/local-node.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { measure } from '../../support/timing.ts';

const QUICK = { reconnectBaseDelayMs: 50, reconnectMaxDelayMs: 200 };

/**
 * Matches a new session with this node only, because links to other nodes may be replaced at any
 * time.
 */
const sessionWith = (nodeId: string) => (entry: Entry) =>
  entry.type === 'event' && entry.event.type === 'session.opened' && entry.event.nodeId === nodeId
    ? entry
    : undefined;

async function stayApart(one: ChildNode, two: ChildNode, forMs: number): Promise<void> {
  await Promise.all([
    one.journal.never(sessionWith(two.id), 'session', forMs),
    two.journal.never(sessionWith(one.id), 'session', forMs),
  ]);
}

async function listening(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  return `127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
}

/** Never answers; the caller resets the connection when it has waited long enough. */
function keepQuiet(socket: Socket): void {
  socket.on('error', () => {});
  onTestFinished(() => void socket.destroy());
}

describe('disconnect', () => {
  test('ends the session on both sides, and neither side reconnects until `connect` is called', async () => {
    const first = await ChildNode.start({ nodeName: 'first', ...QUICK });
    const second = await ChildNode.start({ nodeName: 'second', seeds: [first.id], ...QUICK });
    const both = [first, second];
    await waitForMesh(both, 2_000);
    const marks = both.map(({ journal }) => journal.mark);

    expect(await first.disconnect(second.id)).toBe(true);
    expect((await first.journal.waitForDown(second.id, 1_000)).reason).toBe('connection_closed');
    expect((await second.journal.waitForDown(first.id, 1_000)).reason).toBe('connection_closed');
    expect(await first.disconnect(second.id)).toBe(false);
    // Five times the longest backoff.
    await stayApart(first, second, 1_000);

    expect(await first.connect(second.id)).toBe(second.id);
    await first.journal.waitForUp(second.id, 1_000, marks[0]);
    await second.journal.waitForUp(first.id, 1_000, marks[1]);
    expect(both.map(({ journal }) => journal.downs().length)).toEqual([1, 1]);
  });

  test('keeps two nodes disconnected although a third node gossips about each to the other', async () => {
    // Gossip is frequent, and silence ends no session.
    const often = { heartbeatIntervalMs: 100, heartbeatMissThreshold: 100, ...QUICK };
    const hub = await ChildNode.start({ nodeName: 'hub', ...often });
    const config = { seeds: [hub.id], ...often };
    const first = await ChildNode.start({ nodeName: 'first', ...config });
    const second = await ChildNode.start({ nodeName: 'second', ...config });
    await waitForMesh([hub, first, second], 2_000);
    await second.disconnect(first.id);
    await first.journal.waitForDown(second.id, 1_000);
    await second.journal.waitForDown(first.id, 1_000);
    await stayApart(first, second, 1_500);
    expect(hub.journal.downs()).toEqual([]);
  });
});

describe('a failing `connect` or `roundTrip`:', () => {
  const silent = () => listening(createServer(keepQuiet));
  const http = () => listening(createHttpServer((_, response) => response.end('hello')));
  const nobody = async () => `127.0.0.1:${await freePort()}`;

  async function elsewhere(config: object): Promise<string> {
    const node = await LocalNode.start({ nodeName: 'elsewhere', ...config });
    return `127.0.0.1:${node.port}`;
  }

  async function busy(): Promise<string> {
    const node = await LocalNode.start({ nodeName: 'busy' });
    return `other@127.0.0.1:${node.port}`;
  }

  const SECRET = { clusterSecret: 'a secret that nobody shares' };

  /** Resolves no host name, and queries no name server. */
  const resolver: Resolver = {
    resolve: (host, done) =>
      systemResolver.resolve(isIP(host) ? host : '127.0.0.1', (result) =>
        done(isIP(host) ? result : { ok: false, error: new Error(`no address for ${host}`) }),
      ),
  };

  test.each<[ConnectReason, string, () => Promise<string>]>([
    ['timeout', 'a listener that never answers', silent],
    ['refused', 'a port without a listener', nobody],
    ['unreachable', 'a name without an address', async () => 'no-such-host.invalid:4369'],
    ['protocol', 'an HTTP server', http],
    ['auth', 'another secret', () => elsewhere(SECRET)],
    ['cluster_name', 'another cluster', () => elsewhere({ clusterName: 'other' })],
    ['wrong_peer', 'another node than the one wanted', busy],
  ])('the reason is %s for %s, and `ping` returns false', async (reason, _, listen) => {
    const target = await listen();
    const node = await LocalNode.start({ nodeName: 'caller' }, { resolver });
    // Only the silent listener makes the caller wait for the whole timeout.
    const options = { timeoutMs: reason === 'timeout' ? 300 : 20_000 };
    const failure = { name: 'ConnectError', code: 'CONNECT_FAILED', reason, target };
    await expect(node.cluster.connect(target, options)).rejects.toMatchObject(failure);
    await expect(node.cluster.roundTrip(target, options)).rejects.toMatchObject(failure);
    expect(await node.cluster.ping(target, options)).toBe(false);
    expect(node.cluster.getNodes()).toEqual([]);
    expect(node.journal.downs()).toEqual([]);
  });

  test('`connect` to the node’s own address fails with `self`, but `ping` and `roundTrip` succeed', async () => {
    const { cluster, id, port } = await LocalNode.start({ nodeName: 'caller' });
    await expect(cluster.connect(id)).rejects.toMatchObject({ reason: 'self' });
    await expect(cluster.connect(`127.0.0.1:${port}`)).rejects.toMatchObject({ reason: 'self' });
    await expect(cluster.connect(`localhost:${port}`)).rejects.toMatchObject({ reason: 'self' });
    expect(await cluster.ping(id)).toBe(true);
    expect(await cluster.roundTrip(id)).toBe(0);
  });

  test('`connect` to a connected node fails with `already_connected`, by its id and by its address', async () => {
    const other = await LocalNode.start({ nodeName: 'other' });
    const { cluster } = await LocalNode.start({ nodeName: 'caller' });
    expect(await cluster.connect(other.id)).toBe(other.id);
    expect(cluster.isNodeConnected(other.id)).toBe(true);
    const again = { reason: 'already_connected' };
    await expect(cluster.connect(other.id)).rejects.toMatchObject(again);
    await expect(cluster.connect(`127.0.0.1:${other.port}`)).rejects.toMatchObject(again);
    await expect(cluster.connect(`localhost:${other.port}`)).rejects.toMatchObject(again);
    measure(
      'ping: of a connected node by its host name',
      await cluster.roundTrip(`localhost:${other.port}`),
    );
  });

  test('`connect` to a node that is stopping fails with `leaving`', async () => {
    const frozen = await ChildNode.start({ nodeName: 'frozen' });
    const leaver = await LocalNode.start({ nodeName: 'leaver', seeds: [frozen.id] });
    await waitForMesh([frozen, leaver], 2_000);
    const caller = await LocalNode.start({ nodeName: 'caller' });
    const target = leaver.id;
    frozen.freeze();
    const stopped = leaver.cluster.stop();
    await expect(caller.cluster.connect(target)).rejects.toMatchObject({ reason: 'leaving' });
    await stopped;
  });

  test('the call rejects with the reason of its AbortSignal, whether that aborts before or during the call', async () => {
    const target = await silent();
    const { cluster } = await LocalNode.start({ nodeName: 'caller' });
    const reason = new Error('no longer wanted');
    const aborted = AbortSignal.abort(reason);
    await expect(cluster.connect(target, { signal: aborted })).rejects.toBe(reason);
    const controller = new AbortController();
    const { signal } = controller;
    const calls = [cluster.connect(target, { signal }), cluster.roundTrip(target, { signal })];
    const pinged = cluster.ping(target, { signal });
    controller.abort(reason);
    const settled = await Promise.allSettled(calls);
    expect(settled).toEqual([
      { status: 'rejected', reason },
      { status: 'rejected', reason },
    ]);
    expect(await pinged).toBe(false);
  });

  test('an invalid address fails with `INVALID_NODE_ID`', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'caller' });
    await expect(cluster.connect('nonsense')).rejects.toMatchObject({ code: 'INVALID_NODE_ID' });
    await expect(cluster.roundTrip('a@b:c')).rejects.toMatchObject({ code: 'INVALID_NODE_ID' });
    expect(await cluster.ping('nonsense')).toBe(false);
  });
});

test('a ping leaves no connection behind, on either side', async () => {
  const other = await LocalNode.start({ nodeName: 'other' });
  const caller = await LocalNode.start({ nodeName: 'caller' });
  expect(await caller.cluster.ping(other.id)).toBe(true);
  measure(
    'ping: of a node without a connection',
    await caller.cluster.roundTrip(`127.0.0.1:${other.port}`),
  );
  for (const { cluster, journal } of [other, caller]) {
    expect(cluster.getNodes()).toEqual([]);
    expect(journal.events('session.opened')).toEqual([]);
  }
});

test('health distinguishes a frozen node from one that answers', async () => {
  const first = await ChildNode.start({ nodeName: 'first' });
  const frozen = await ChildNode.start({ nodeName: 'frozen', seeds: [first.id] });
  const second = await ChildNode.start({ nodeName: 'second', seeds: [first.id] });
  await waitForMesh([first, second, frozen], 2_000);
  frozen.freeze();
  expect(await second.health({ timeoutMs: 2_000 })).toEqual({
    self: second.id,
    isRunning: true,
    connected: [first.id, frozen.id],
    reachable: [first.id],
    unreachable: [frozen.id],
  });
  expect(await second.ping(frozen.id, { timeoutMs: 300 })).toBe(false);
});

test('`connect`, `ping` and `health` settle instead of hanging on a node that has not started, and a stop rejects a pending `connect`', async () => {
  const cluster = createCluster();
  await expect(cluster.connect('a@127.0.0.1:4369')).rejects.toMatchObject({
    code: 'CLUSTER_NOT_STARTED',
  });
  expect(await cluster.ping('a@127.0.0.1:4369')).toBe(false);
  expect(await cluster.health()).toEqual({
    self: null,
    isRunning: false,
    connected: [],
    reachable: [],
    unreachable: [],
  });

  const target = await listening(createServer(keepQuiet));
  const node = await LocalNode.start({ nodeName: 'caller' });
  const pending = node.cluster.connect(target);
  const refused = expect(pending).rejects.toMatchObject({ code: 'CLUSTER_NOT_STARTED' });
  await node.cluster.stop();
  await refused;
});
