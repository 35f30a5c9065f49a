// A node with rooms of 2 kB, each with a pending delay. Its parent sends the orders.
import { assign, createMachine } from 'xstate';
import { reply } from '../../dist/index.js';
import { actorHandler, Client, meshTransport, message, Node } from '../../dist/sharding/index.js';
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

const orders = {
  async start({ nodeName, seeds }) {
    await cluster.start({ nodeName, seeds, host: '127.0.0.1', port: 0 });
    const handler = actorHandler(() => room, { handOver: true, cacheSize: 100_000 });
    const node = new Node({ transport, numShards: 256, handler });
    void node.run();
    await node.started;
    return cluster.getLocalNodeId();
  },

  /** The first keys that belong to this node. */
  async keys({ count }) {
    const keys = [];
    for (let at = 0; keys.length < count && at < 10 * count; at += 1) {
      const { nodeId } = await client.key(`room-${at}`).getNodeInfo();
      if (nodeId === cluster.getLocalNodeId()) keys.push(`room-${at}`);
    }
    return keys;
  },

  async say({ keys }) {
    const counts = [];
    for (const key of keys) counts.push(await client.key(key).request(message('say'), {}));
    return counts;
  },

  stop: () => cluster.stop(),
};

process.on('message', async (order) => process.send({ value: await orders[order.type](order) }));
process.on('disconnect', () => process.exit());
process.send({});
