import { describe, expect, it } from 'vitest';
import { LOCAL, localNode, startedNode } from './local-nodes.ts';

describe('when a JavaScript caller passes a wrongly typed argument to the cluster', () => {
  it.each([undefined, null, 5])(
    'a target of %s is refused as an invalid node id',
    async (target) => {
      const cluster = await startedNode('a');
      const call = (name: 'connect' | 'roundTrip' | 'disconnect') =>
        Reflect.apply(cluster[name], cluster, [target]);
      await expect(call('connect')).rejects.toMatchObject({ code: 'INVALID_NODE_ID' });
      await expect(call('roundTrip')).rejects.toMatchObject({ code: 'INVALID_NODE_ID' });
      await expect(call('disconnect')).rejects.toMatchObject({ code: 'INVALID_NODE_ID' });
      expect(await Reflect.apply(cluster.ping, cluster, [target])).toBe(false);
      expect(Reflect.apply(cluster.isNodeConnected, cluster, [target])).toBe(false);
      expect(Reflect.apply(cluster.getNode, cluster, [target])).toBeUndefined();
    },
  );

  it.each([Number.NaN, 0, -1, '5'])('a timeout of %j is refused', async (timeoutMs) => {
    const cluster = await startedNode('a');
    const options = { timeoutMs } as { readonly timeoutMs: number };
    const refused = { code: 'INVALID_CLUSTER_CONFIG' };
    await expect(cluster.connect('127.0.0.1:1', options)).rejects.toMatchObject(refused);
    await expect(cluster.ping('127.0.0.1:1', options)).rejects.toMatchObject(refused);
    await expect(cluster.health(options)).rejects.toMatchObject(refused);
  });

  it('a `NodeInfo` object in place of a node id is refused', async () => {
    const cluster = await startedNode('a');
    for (const name of ['getNode', 'isNodeConnected', 'node$'] as const) {
      const call = () => Reflect.apply(cluster[name], cluster, [cluster.getLocalNodeInfo()]);
      expect(call).toThrow('nodeId must be a string: use the `id` of the node');
    }
  });

  it.each(['connect', 'roundTrip', 'ping', 'health'] as const)(
    'invalid options of %s are refused before anything is done',
    async (name) => {
      const cluster = await startedNode('a');
      const target = name === 'health' ? [] : ['127.0.0.1:1'];
      const call = (options: unknown) =>
        Reflect.apply(cluster[name], cluster, [...target, options]);
      const refused = (path: string) => ({ code: 'INVALID_ARGUMENT', path });
      await expect(call({ timeout: 100 })).rejects.toMatchObject(refused('timeout'));
      await expect(call(100)).rejects.toMatchObject(refused(''));
      // A common mistake: the controller is passed instead of its signal.
      const signal = new AbortController();
      await expect(call({ signal })).rejects.toMatchObject(refused('signal'));
    },
  );

  it('a handler that is not a function is refused at once', () => {
    const cluster = localNode();
    expect(() => Reflect.apply(cluster.onNodeUp, cluster, [undefined])).toThrow(TypeError);
  });
});

describe("the cluster's own actor, if it is stopped directly,", () => {
  it('stops its node, and warns instead of hanging', async () => {
    const warnings: string[] = [];
    const cluster = await startedNode('a', {}, { warn: (_, code) => warnings.push(code) });
    cluster.actor.stop();
    expect(cluster.getStatus()).toBe('stopped');
    expect(warnings).toContain('CHARTMESH_CHART_FAILED');
    await cluster.stop();
    await expect(cluster.start({ nodeName: 'a', ...LOCAL })).rejects.toMatchObject({
      reason: 'internal',
    });
  });
});

describe('a weak secret that is passed to `setSecrets`', () => {
  it('causes the warning CHARTMESH_WEAK_SECRET, as it does in `start`', async () => {
    const warnings: string[] = [];
    const clusterSecret = 'long enough for anybody to like';
    const ports = { warn: (_: string, code: string) => warnings.push(code) };
    const cluster = await startedNode('a', { clusterSecret }, ports);
    cluster.setSecrets(['weak']);
    expect(warnings).toEqual(['CHARTMESH_WEAK_SECRET']);
  });
});
