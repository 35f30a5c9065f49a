/** What noex promises about discovery, events and secrets, with real nodes on loopback. */
import { expect, onTestFinished, test } from 'vitest';
import type { NodeInfo } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import { flipBit, Middleman } from '../../support/middleman.ts';
import { collectWarnings, peersOf, startNode } from '../support/nodes.ts';

const SECRET = 'the weather is the same for all stations';

test('nodes that each have only the previous node as a seed form a full mesh', async () => {
  const valley = await startNode('valley');
  const forest = await startNode('forest', { seeds: [valley.getLocalNodeId()] });
  const ridge = await startNode('ridge', { seeds: [forest.getLocalNodeId()] });
  const summit = await startNode('summit', { seeds: [ridge.getLocalNodeId()] });
  await expect
    .poll(() => [valley, forest, ridge, summit].map(peersOf))
    .toEqual([
      ['forest', 'ridge', 'summit'],
      ['ridge', 'summit', 'valley'],
      ['forest', 'summit', 'valley'],
      ['forest', 'ridge', 'valley'],
    ]);
});

test('when one of two seeds is down, a node joins through the other', async () => {
  const valley = await startNode('valley');
  const seeds = [`glacier@127.0.0.1:${await freePort()}`, valley.getLocalNodeId()];
  expect(peersOf(await startNode('summit', { seeds }))).toEqual(['valley']);
});

test.each(['valley@localhost', 'localhost'])(
  'a seed written as %s:PORT finds the node that listens on 127.0.0.1',
  async (seed) => {
    const { port } = (await startNode('valley')).getLocalNodeInfo();
    expect(peersOf(await startNode('summit', { seeds: [`${seed}:${port}`] }))).toEqual(['valley']);
  },
);

test('when the first seed has stopped, the others stay connected and admit new nodes', async () => {
  const valley = await startNode('valley');
  const forest = await startNode('forest', { seeds: [valley.getLocalNodeId()] });
  const ridge = await startNode('ridge', { seeds: [valley.getLocalNodeId()] });
  await expect.poll(() => peersOf(forest)).toEqual(['ridge', 'valley']);
  await valley.stop();
  const summit = await startNode('summit', { seeds: [ridge.getLocalNodeId()] });
  await expect.poll(() => peersOf(summit)).toEqual(['forest', 'ridge']);
  await expect.poll(() => peersOf(forest)).toEqual(['ridge', 'summit']);
});

test('when a node joins, onNodeUp and every query describe it as connected', async () => {
  const valley = await startNode('valley');
  const joined = new Promise<NodeInfo>((resolve) => valley.onNodeUp(resolve));
  const port = await freePort();
  await startNode('summit', { port, seeds: [valley.getLocalNodeId()] });

  const info = await joined;
  const expected = {
    id: `summit@127.0.0.1:${port}`,
    host: '127.0.0.1',
    port,
    status: 'connected',
    processCount: 0,
    lastHeartbeatAt: expect.any(Number),
    uptimeMs: expect.any(Number),
  };
  expect(info).toMatchObject(expected);
  expect(valley.getNode(info.id)).toMatchObject(expected);
  expect(valley.getNodes()).toMatchObject([expected]);
  expect(valley.getConnectedNodes()).toMatchObject([expected]);
  expect([valley.isNodeConnected(info.id), valley.getConnectedNodeCount()]).toEqual([true, 1]);
});

test('when a node stops, its peers get graceful_shutdown, unless they unsubscribed', async () => {
  const valley = await startNode('valley');
  const events: string[] = [];
  valley.onNodeUp(({ id }) => events.push(`up ${id}`));
  valley.onNodeDown((id, reason) => events.push(`down ${id} ${reason}`));
  const unsubscribeUp = valley.onNodeUp(() => events.push('up after unsubscribing'));
  const unsubscribeDown = valley.onNodeDown(() => events.push('down after unsubscribing'));
  unsubscribeUp();
  unsubscribeDown();

  const summit = await startNode('summit', { seeds: [valley.getLocalNodeId()] });
  const id = summit.getLocalNodeId();
  await expect.poll(() => events).toHaveLength(1);
  await summit.stop();
  await expect.poll(() => events).toHaveLength(2);
  expect(events).toEqual([`up ${id}`, `down ${id} graceful_shutdown`]);
  expect([valley.isNodeConnected(id), valley.getConnectedNodeCount()]).toEqual([false, 0]);
});

test.each([
  ['another secret', { clusterSecret: 'a forecast that belongs to somebody else' }],
  ['no secret', {}],
])('a node with %s stays alone, while a node with the right one joins', async (_, secret) => {
  const warnings = collectWarnings();
  const valley = await startNode('valley', { clusterSecret: SECRET });
  const joined: string[] = [];
  valley.onNodeUp(({ name }) => joined.push(name));
  const seeds = [valley.getLocalNodeId()];

  const outsider = await startNode('outsider', { seeds, ...secret });
  await startNode('summit', { seeds, clusterSecret: SECRET });
  await expect.poll(() => joined).toContain('summit');
  expect(joined).toEqual(['summit']);
  expect([outsider.getStatus(), peersOf(outsider)]).toEqual(['running', []]);
  await expect.poll(() => warnings).toContain('CHARTMESH_REFUSED');
});

test('with a secret, a message whose signature was changed on its way is rejected', async () => {
  const valley = await startNode('valley', { clusterSecret: SECRET });
  const readings: number[] = [];
  valley.actors.behaviors.register('archive', (reading: number) => readings.push(reading));
  const proxy = await Middleman.listen();
  onTestFinished(() => proxy.close());
  proxy.forwardTo(valley.getLocalNodeInfo().port);
  const summit = await startNode('summit', { clusterSecret: SECRET });
  const on = await summit.connect(`127.0.0.1:${proxy.port}`);
  const archive = await summit.actors.spawn('archive', { on });
  await archive.ask(1013);

  // The signature is at the end of a frame.
  proxy.meddle = ({ isForward, bytes }) => [isForward ? flipBit(bytes, bytes.length - 1) : bytes];
  await expect(archive.ask(870)).rejects.toMatchObject({ name: 'AskError' });
  expect(readings).toEqual([1013]);
});
