/** Nodes that share one configuration, and take the first free port of a range. */
import { expect, test } from 'vitest';
import { parseConfig } from '../../src/api/config/config.ts';
import { memoryStore } from '../../src/durable/index.ts';
import { InvalidClusterConfigError } from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';
import { LocalNode } from '../support/local-node.ts';

test('three nodes that start at once with the same options form a cluster', async () => {
  const port = await freePort();
  const config = { nodeName: 'web', port, lastPort: port + 31, seeds: [`127.0.0.1:${port}`] };
  const nodes = await Promise.all([1, 2, 3].map(() => LocalNode.start(config)));
  await expect
    .poll(() => nodes.map(({ cluster }) => cluster.getConnectedNodeCount()))
    .toEqual([2, 2, 2]);
});

test('`start` fails with `port_in_use` if every port from `port` to `lastPort` is taken', async () => {
  const port = await freePort();
  await LocalNode.start({ nodeName: 'web', port });
  for (const lastPort of [port, undefined]) {
    await expect(LocalNode.start({ nodeName: 'web', port, lastPort })).rejects.toMatchObject({
      reason: 'port_in_use',
    });
  }
});

test('`lastPort` allows a range of 256 ports, and overrides the default range of a node with a store', () => {
  expect(
    parseConfig({ nodeName: 'a', port: 4000, lastPort: 4255, seeds: '127.0.0.1:4000' }).lastPort,
  ).toBe(4255);
  expect(parseConfig({ store: memoryStore(), lastPort: 4370 }).lastPort).toBe(4370);
});

test.each([
  [{ lastPort: 3999 }, 'port to lastPort must be a range of 1 to 256 ports, got 4000 to 3999'],
  [{ lastPort: 4256 }, 'port to lastPort must be a range of 1 to 256 ports, got 4000 to 4256'],
  [{ port: 65_535, lastPort: 65_536 }, 'lastPort must be an integer from 1 to 65535, got 65536'],
  [{ lastPort: 4001 }, 'lastPort needs seeds or a store'],
  [{ lastPort: 4001, advertisePort: 80 }, 'lastPort cannot be combined with advertisePort'],
])('the invalid port range options %j are refused', (options, reason) => {
  const parse = () => parseConfig({ nodeName: 'a', port: 4000, ...options });
  expect(parse).toThrow(InvalidClusterConfigError);
  expect(parse).toThrow(reason);
});
