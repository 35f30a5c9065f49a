import { expect, test } from 'vitest';
import { meshTransport } from '../../../../src/sharding/carriers/mesh.ts';
import { Client } from '../../../../src/sharding/client/client.ts';
import { Node } from '../../../../src/sharding/node/node.ts';
import { pair } from './runs.fixtures.ts';

test('a node can subscribe to 4,096 shards without using any of the cluster’s registered names', async () => {
  const { near, far } = await pair({ limits: { maxNames: 1 } });
  const shards = Array.from({ length: 4_096 }, (_, shard) => shard);
  const node = new Node({ transport: meshTransport(far.cluster), shards, handler: () => 'x' });
  void node.run();
  await node.started;
  const client = new Client({ transport: meshTransport(near.cluster), numShards: 4_096 });
  for (const shard of [0, 17, 4_095]) await client.requestShard(shard, 'ask');
  expect(near.cluster.actors.names().size).toBe(0);
  await node.stop();
});
