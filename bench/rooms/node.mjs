// A node with rooms of 2 kB, each with a pending delay. Its parent sends the orders.
import { assign, createMachine } from 'xstate';
import { reply } from '../../dist/index.js';
import {
  actorHandler,
  Client,
  meshTransport,
  message,
  Node,
  shardFromString,
} from '../../dist/sharding/index.js';
import { createTestCluster } from '../../dist/testing/index.js';

const room = createMachine({
  context: ({ input }) => ({
    count: 0,
    lines: Array.from({ length: 20 }, (_, at) => `${input.key} ${at}`.padEnd(100, '.')),
  }),
  after: { 3600000: {} },
  on: {
    say: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
  },
});
const cluster = createTestCluster();
const transport = meshTransport(cluster);
const client = new Client({ transport, numShards: 256 });
let node;

const orders = {
  async start({ nodeName, seeds, leaveTimeoutMs }) {
    await cluster.start({ nodeName, seeds, leaveTimeoutMs, host: '127.0.0.1', port: 0 });
    const handler = actorHandler(() => room, { handOver: true, cacheSize: 100_000 });
    node = new Node({ transport, numShards: 256, handler });
    void node.run();
    await node.started;
    return cluster.getLocalNodeId();
  },

  /** The first keys that belong to this node. */
  keys: ({ count }) =>
    Array.from({ length: 4 * count }, (_, at) => `room-${at}`)
      .filter((key) => node.shards.includes(shardFromString(key, 256)))
      .slice(0, count),

  async say({ keys }) {
    const counts = [];
    for (const key of keys) counts.push(await client.key(key).request(message('say'), {}));
    return counts;
  },

  async touchShards() {
    await Promise.all(
      node.shards.map((shard) => client.shard(shard).getNodeInfo({ timeoutMs: 60_000 })),
    );
  },

  stop: () => cluster.stop(),
};

process.on('message', async (order) => process.send({ value: await orders[order.type](order) }));
process.on('disconnect', () => process.exit());
process.send({});
