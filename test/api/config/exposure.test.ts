import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../src/api/config/config.ts';
import { memoryStore } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { localNode, startedNode } from '../local-nodes.ts';

const SECRET = 'sixteen bytes ok';

describe('a node without a secret', () => {
  it.each([{}, { clusterSecret: undefined }])(
    'listens only on loopback with the options %o, and says so',
    async (options) => {
      const warnings: string[] = [];
      const cluster = localNode({ warn: (message) => warnings.push(message) });
      await cluster.start({ nodeName: 'a', port: 0, ...options });
      expect(cluster.getLocalNodeInfo().host).toBe('127.0.0.1');
      expect(warnings).toEqual([expect.stringContaining('listens only on 127.0.0.1')]);
    },
  );

  it('listens on its `advertiseHost` if that is another loopback address', () => {
    const options = { nodeName: 'a', advertiseHost: '127.0.0.2' };
    expect(parseConfig(options, { isExposed: true }).host).toBe('127.0.0.2');
  });

  it.each([
    [
      { seeds: '10.0.0.7:4369' },
      /name the host "10\.0\.0\.7"\. Give all nodes.+host: '0\.0\.0\.0'/,
    ],
    [{ seeds: ['localhost:4369', 'orders:4369'] }, /name the host "orders"/],
    [{ advertiseHost: '10.0.0.7' }, /name the host "10\.0\.0\.7"/],
    [{ advertiseHost: '10.0.0.7', store: memoryStore() }, /the same clusterSecret.+hex 32`$/],
    [{ host: '0.0.0.0', clusterSecret: undefined }, /is undefined, so anybody who reaches "0\.0/],
    [{ host: '127.0.0.1', tls: true }, /tls: true checks nobody's identity/],
  ])('is refused with the options %o', async (options, reason) => {
    const cluster = localNode();
    await expect(cluster.start({ nodeName: 'a', port: 0, ...options })).rejects.toMatchObject({
      name: 'InvalidClusterConfigError',
      reason: expect.stringMatching(reason),
    });
    expect(cluster.getStatus()).toBe('stopped');
  });
});

describe('a secret that is a placeholder', () => {
  it.each([
    `\${CHARTMESH_SECRET}`,
    '$(openssl rand -hex 32)',
    '%CHARTMESH_SECRET%',
    '{{ .Values.secret }}',
    'undefined',
    '[object Promise]',
    '<your-secret-here>',
    '""',
    '\r',
    '"$CHARTMESH_SECRET"\n',
  ])('is refused by `start`, also in a list: %j', async (text) => {
    for (const clusterSecret of [text, [SECRET, text]])
      await expect(startedNode('a', { clusterSecret })).rejects.toThrow('is a placeholder');
  });

  it('is refused by `setSecrets`, and the node keeps its secret', async () => {
    const a = await startedNode('a', { clusterSecret: SECRET });
    expect(() => a.setSecrets('undefined')).toThrow('is a placeholder');
    const b = await startedNode('b', { clusterSecret: SECRET, seeds: [a.getLocalNodeId()] });
    expect(b.getConnectedNodeCount()).toBe(1);
  });
});

describe('a secret of fewer than 16 bytes', () => {
  const SHORT = 'fifteen bytes..';

  it.each([
    [{ host: '0.0.0.0', clusterSecret: SHORT }, '"0.0.0.0"'],
    [{ host: '0.0.0.0', clusterSecret: [SHORT, 'changeme'], tls: true }, '"0.0.0.0"'],
    [{ host: '127.0.0.1', advertiseHost: '192.0.2.1', clusterSecret: SHORT }, '"192.0.2.1"'],
  ])('is refused by `start` if other hosts can reach the node: %j', async (options, host) => {
    await expect(localNode().start({ nodeName: 'a', port: 0, ...options })).rejects.toThrow(
      `clusterSecret is shorter than 16 bytes, so anybody who reaches ${host} could guess it`,
    );
  });

  it('is accepted on loopback', async () => {
    expect((await startedNode('a', { clusterSecret: SHORT })).getStatus()).toBe('running');
  });

  it('is accepted beside a long one, but `setSecrets` refuses to keep only the short one', async () => {
    const a = await startedNode('a', { host: '0.0.0.0', clusterSecret: [SHORT, SECRET] });
    a.setSecrets([SECRET, SHORT]);
    expect(() => a.setSecrets(SHORT)).toThrow('is shorter than 16 bytes');
  });
});

it.each([undefined, 'undefined', 'test'])(
  'a simulation, which opens no port, accepts the secret %j',
  async (clusterSecret) => {
    const sim = createSimulation({ nodes: 2, config: { clusterSecret } });
    sim.start();
    await sim.waitForConvergence();
    expect(sim.node('n1').cluster.getConnectedNodeCount()).toBe(1);
    await sim.dispose();
  },
);
