import { afterEach, expect, test } from 'vitest';
import { ConnectError, type LocalCluster, retryPolicy } from '../../../src/index.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { freePort } from '../../support/free-port.ts';

/** The three patterns that distribute recommends, written with the calls of chartmesh. */

const started: LocalCluster[] = [];
afterEach(async () => {
  await Promise.all(started.splice(0).map((node) => node.stop()));
});

async function startNode(nodeName: string, port = 0): Promise<LocalCluster> {
  const node = createTestCluster();
  started.push(node);
  await node.start({ nodeName, host: '127.0.0.1', port });
  return node;
}

/** Resolves to `ok`, or to the reason. `ConnectIgnored` is `self` or `already_connected`. */
async function reasonOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'ok',
    (error: unknown) => (error instanceof ConnectError ? error.reason : String(error)),
  );
}

test('a node that connects to each entry of a list ends up with those that answer', async () => {
  const peer = await startNode('peer');
  const own = await startNode('own');
  const dead = `dead@127.0.0.1:${await freePort()}`;
  const targets = [peer.getLocalNodeId(), dead, own.getLocalNodeId(), peer.getLocalNodeId()];

  const reasons: string[] = [];
  for (const target of targets) reasons.push(await reasonOf(own.connect(target)));

  expect(reasons).toEqual(['ok', 'refused', 'self', 'already_connected']);
  expect(own.getConnectedNodes().map(({ id }) => id)).toEqual([peer.getLocalNodeId()]);
});

test('a connect that is retried with backoff reaches a node that starts meanwhile', async () => {
  const own = await startNode('own');
  const port = await freePort();
  const policy = retryPolicy.withMaxAttempts(retryPolicy.defaultWithJitter(), 5);
  const failures: string[] = [];

  async function connect(attempt: number): Promise<string> {
    try {
      return await own.connect(`late@127.0.0.1:${port}`);
    } catch (error) {
      failures.push(error instanceof ConnectError ? error.reason : String(error));
      if (failures.length === 2) await startNode('late', port);
      if (!retryPolicy.shouldRetry(policy, attempt)) throw error;
      const delayMs = retryPolicy.delayMs(policy, attempt);
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      return connect(attempt + 1);
    }
  }

  expect(await connect(1)).toBe(`late@127.0.0.1:${port}`);
  expect(failures).toEqual(['refused', 'refused']);
});

test('listeners are notified when a node joins and leaves, but not when it is pinged', async () => {
  const own = await startNode('own');
  const peer = await startNode('peer');
  const peerId = peer.getLocalNodeId();
  const seen: [string, boolean][] = [];
  own.onNodeUp(({ id }) => seen.push([id, true]));
  const isGone = new Promise<void>((resolve) => {
    own.onNodeDown((id) => {
      seen.push([id, false]);
      resolve();
    });
  });

  expect(await own.ping(peerId)).toBe(true);
  expect(own.getConnectedNodeCount()).toBe(0);

  await own.connect(peerId);
  await peer.stop();
  await isGone;

  expect(seen).toEqual([
    [peerId, true],
    [peerId, false],
  ]);
  expect(await own.ping(peerId)).toBe(false);
});
