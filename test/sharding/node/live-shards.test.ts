import { expect, onTestFinished, test, vi } from 'vitest';
import { memoryTransport } from '../../../src/sharding/carriers/memory.ts';
import { meshTransport } from '../../../src/sharding/carriers/mesh.ts';
import { Client } from '../../../src/sharding/client/client.ts';
import { Node } from '../../../src/sharding/node/node.ts';
import type { LiveShardsOptions } from '../../../src/sharding/node/node-options.ts';
import { shardsForNode } from '../../../src/sharding/shards/ownership.ts';
import { LocalNode } from '../../support/local-node.ts';
import { thrownBy } from '../failure-of.ts';

async function serve(nodeName: string, seeds: readonly string[] = [], seed = '') {
  const { cluster } = await LocalNode.start({ nodeName, seeds });
  const transport = meshTransport(cluster);
  const node = new Node({ transport, numShards: 64, seed, handler: () => nodeName });
  const ran = node.run();
  await node.started;
  return { cluster, transport, node, ran };
}

test('the shards are redistributed as nodes join and leave', async () => {
  const one = await serve('one');
  const all = Array.from({ length: 64 }, (_, shard) => shard);
  expect(one.node.shards).toEqual(all);
  const seen: number[] = [];
  one.node.shards$.subscribe((shards) => seen.push(shards.length));

  const two = await serve('two', [one.node.nodeId]);
  const nodeIds = [one.node.nodeId, two.node.nodeId];
  await expect.poll(() => one.node.shards.length < 64).toBe(true);
  for (const { node } of [one, two]) {
    expect(node.nodeId).toMatch(/^(one|two)@127\.0\.0\.1:\d+$/);
    expect(node.shards).toEqual(shardsForNode(node.nodeId, nodeIds, 64));
  }

  // A node that only runs clients owns no shards.
  const { cluster } = await LocalNode.start({ nodeName: 'client', seeds: nodeIds });
  const client = new Client({ transport: meshTransport(cluster), numShards: 64 });
  const answers = await Promise.all(all.map((shard) => client.requestShard(shard, 'who')));
  const who = answers.map((answer) => Buffer.from(answer).toString());
  expect(new Set(who)).toEqual(new Set(['one', 'two']));
  for (const shard of one.node.shards) expect(who[shard]).toBe('one');

  const lengthOfOne = one.node.shards.length;
  await two.node.stop();
  await expect.poll(() => one.node.shards.length === 64).toBe(true);
  expect(seen).toEqual([64, lengthOfOne, 64]);
});

test('a node whose shard count and seed differ from those of its peers does not start', async () => {
  const one = await serve('one');
  const { cluster } = await LocalNode.start({ nodeName: 'two', seeds: [one.node.nodeId] });
  const transport = meshTransport(cluster);
  const handler = () => 'two';
  const other = new Node({ transport, numShards: 32, seed: 'x', handler });
  await expect(other.run()).rejects.toMatchObject({
    code: 'SHARDS_DIFFER',
    reason: `"${one.node.nodeId}" has 64 shards with the seed "", and this node 32 shards with the seed "x"`,
  });
  await expect(other.started).rejects.toMatchObject({ code: 'SHARDS_DIFFER' });
  expect([other.status, other.shards, one.node.shards.length]).toEqual(['stopped', [], 64]);

  // The refused node has left nothing behind, and a transport with another name has separate
  // shards.
  const same = new Node({ transport, numShards: 64, handler });
  void same.run();
  await same.started;
  const orders = meshTransport(cluster, { name: 'orders' });
  const third = new Node({ transport: orders, numShards: 32, seed: 'x', handler });
  void third.run();
  await third.started;
  expect(third.shards).toHaveLength(32);
});

test('a node whose hash function differs from that of its peers does not start', async () => {
  const one = await LocalNode.start({ nodeName: 'one' });
  const { cluster } = await LocalNode.start({ nodeName: 'two', seeds: [one.id] });
  const watcher = { changed: () => {}, ended: () => {} };
  await meshTransport(one.cluster).takePart('crc32 64 ', watcher);
  const other = new Node({
    transport: meshTransport(cluster),
    numShards: 64,
    handler: () => 'two',
  });
  await expect(other.run()).rejects.toMatchObject({
    code: 'SHARDS_DIFFER',
    reason: `"${one.id}" has 64 shards with the seed "" by the hash "crc32", and this node 64 shards with the seed ""`,
  });
});

test('nodes with different shard settings warn when they connect after their start', async () => {
  const warnings: unknown[] = [];
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation((message, options) => {
    warnings.push([message, options]);
  });
  onTestFinished(() => warned.mockRestore());
  const one = await serve('one');
  const two = await serve('two', [], 'other');
  await one.cluster.connect(two.node.nodeId);
  await expect.poll(() => warnings.length === 2).toBe(true);
  const code = 'CHARTMESH_SHARDS_DIFFER';
  const [a, b] = ['64 shards with the seed ""', '64 shards with the seed "other"'];
  const text = 'The shards of nodes and clients differ:';
  expect(warnings).toContainEqual([
    `${text} "${two.node.nodeId}" has ${b}, and this node ${a}`,
    { code },
  ]);
  expect(warnings).toContainEqual([
    `${text} "${one.node.nodeId}" has ${a}, and this node ${b}`,
    { code },
  ]);
});

test('a client that maps a key to another shard gets SHARDS_DIFFER, and no handler fails', async () => {
  const { transport, node } = await serve('one');
  const ask = (numShards: number, seed?: string) =>
    new Client({ transport, numShards, seed }).requestKey('tenant-1', 'who');
  expect(Buffer.from(await ask(64)).toString()).toBe('one');
  const failures: unknown[] = [];
  node.failures$.subscribe((failure) => failures.push(failure));
  await expect(ask(16)).rejects.toMatchObject({ code: 'SHARDS_DIFFER', delivered: 'no' });
  await expect(ask(64, 'other')).rejects.toMatchObject({ code: 'SHARDS_DIFFER' });
  expect(failures).toEqual([]);
});

test('a node stops and releases its shards when its transport is closed', async () => {
  const { transport, node, ran } = await serve('one');
  await transport.close();
  await ran;
  expect([node.status, node.shards]).toEqual(['stopped', []]);
});

test('a node stops when its cluster is stopped', async () => {
  const { cluster, node, ran } = await serve('one');
  await cluster.stop();
  await ran;
  expect(node.status).toBe('stopped');
});

test('invalid combinations of options are refused', async () => {
  const { cluster } = new LocalNode({ nodeName: 'idle' });
  const transport = meshTransport(cluster);
  const handler = () => 'x';
  const make = (options: object) =>
    thrownBy(() => new Node({ transport, handler, numShards: 4, ...options } as LiveShardsOptions));
  expect(make({})).toMatchObject({ code: 'TRANSPORT_DOWN' });
  expect(make({ numShards: 0 })).toMatchObject({ reason: 'numShards must be 1 or more' });
  expect(make({ numShards: undefined })).toMatchObject({
    reason: 'shards or numShards is required, got undefined',
  });
  expect(make({ nodeId: 'x' })).toMatchObject({
    reason:
      'nodeId can be set only together with shards, because a node with only numShards uses the id of its cluster node',
  });
  expect(make({ transport: memoryTransport() })).toMatchObject({
    reason: 'numShards without shards needs a meshTransport; list the shards for other transports',
  });
});
