// Keyed requests over one transport (memory, mesh or NATS), to an owner in another process, or in
// this process with `isLocal`. `parts` names the build, if it is not the current one. With
// `isAssigned`, the shards are assigned automatically and can move.
import { setTimeout as wait } from 'node:timers/promises';
import { duel } from '../messaging/duel.mjs';
import { startNatsServer } from '../support/nats-server.mjs';
import { decode, encode } from '../support/payload.mjs';

const { parts = import.meta.resolve('../../dist/parts.js') } = JSON.parse(process.argv[2]).options;
const built = (file) => import(new URL(file, parts));
const { Client, memoryTransport, meshTransport, Node, natsTransport } =
  await built('sharding/index.js');
const { createTestCluster } = await built('testing/index.js');

const NUM_SHARDS = 64;
const KEYS = Array.from({ length: 1_000 }, (_, index) => `user-${index}`);

async function startNode(nodeName, seeds) {
  const cluster = createTestCluster();
  await cluster.start({ nodeName, host: '127.0.0.1', port: 0, seeds });
  return cluster;
}

/** `serve` creates the transport of the owner, and the information for `join` in the client. */
const CARRIERS = {
  memory: { serve: async () => ({ transport: memoryTransport() }) },
  mesh: {
    async serve() {
      const cluster = await startNode('server', []);
      return { transport: meshTransport(cluster), address: cluster.getLocalNodeId() };
    },
    async join(id) {
      const cluster = await startNode('client', [id]);
      while (!cluster.isNodeConnected(id)) await wait(5);
      return meshTransport(cluster);
    },
  },
  nats: {
    async serve() {
      const address = await startNatsServer();
      return { transport: await natsTransport({ servers: address }), address };
    },
    join: (servers) => natsTransport({ servers }),
  },
};

/** The owner, when running in this process. */
let own = null;

await duel({
  async serve({ carrier, isAssigned }, hit) {
    const { transport, address } = await CARRIERS[carrier].serve();
    const node = new Node({
      transport,
      ...(isAssigned ? { numShards: NUM_SHARDS } : { shards: [...Array(NUM_SHARDS).keys()] }),
      handler: ({ data }) => {
        hit();
        return data;
      },
    });
    node.run();
    await node.started;
    own = transport;
    return address;
  },

  async connect(address, { carrier }) {
    const transport = own ?? (await CARRIERS[carrier].join(address));
    const client = new Client({ transport, numShards: NUM_SHARDS });
    let asked = 0;
    return {
      async ask(value) {
        asked += 1;
        const key = KEYS[asked % KEYS.length];
        return decode(await client.requestKey(key, 'echo', encode(value)), value);
      },
    };
  },
});
