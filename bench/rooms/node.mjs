// A node with rooms of 2 kB, each with a pending delay. It runs the commands of its parent process.
import { EventEmitter, once } from 'node:events';
import { assign, createMachine } from 'xstate';

// The argument is the URL of a file in the `dist` of a release.
const dist = process.argv[2] ?? new URL('../../dist/', import.meta.url);
const load = (path) => import(new URL(path, dist));
const { reply } = await load('index.js');
const { actorHandler, Client, meshTransport, message, Node } = await load('sharding/index.js');
const { rooms } = await load('rooms/index.js');
const { createTestCluster } = await load('testing/index.js');

const CALLERS = 64;
const PATIENT = { timeoutMs: 60_000 };

const machine = createMachine({
  context: ({ input }) => ({
    count: 0,
    lines: Array.from({ length: 20 }, (_, at) =>
      Buffer.alloc(100, `${input.key} ${at}`).toString(),
    ),
  }),
  after: { 3600000: {} },
  on: {
    // Each line counts as seven values: the object, its three keys and their values.
    fill: {
      actions: [
        assign({
          lines: ({ event }) =>
            Array.from({ length: event.values / 7 }, (_, at) => ({ by: 'ann', text: 'hi', at })),
        }),
        reply(() => cluster.getLocalNodeId()),
      ],
    },
    say: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
  },
});
const cluster = createTestCluster();
const followed = new EventEmitter();
let kinds = [];
let say;
let [behind, wanted] = [0, 1];

const roomAt = (at) => kinds[at % kinds.length].get(`room-${at}`);

const ways = {
  async rooms({ kindCount, serves }) {
    const served = serves && { machine, input: (key) => ({ key }) };
    kinds = Array.from({ length: kindCount }, (_, at) =>
      rooms(cluster, { name: `kind-${at}`, ...served }),
    );
    say = (at) => roomAt(at).ask({ type: 'say' }, PATIENT);
    await orders.touchShards();
  },

  async actorHandler({ serves }) {
    const transport = meshTransport(cluster);
    const client = new Client({ transport, numShards: 256 });
    const type = message('say');
    say = (at) => client.key(`room-${at}`).request(type, {}, PATIENT);
    if (!serves) return;
    const handler = actorHandler(() => machine, { handOver: true, cacheSize: 100_000 });
    const node = new Node({ transport, numShards: 256, handler });
    void node.run();
    await node.started;
  },
};

const orders = {
  async start({ nodeName, seeds, leaveTimeoutMs, way = 'rooms', kindCount = 1, serves = true }) {
    const limits = { maxObservers: 100_000 };
    await cluster.start({ nodeName, seeds, leaveTimeoutMs, limits, host: '127.0.0.1', port: 0 });
    await ways[way]({ kindCount, serves });
    return cluster.getLocalNodeId();
  },

  /** Asks the first `count` rooms in turn. Returns how many replies differ from `expected`. */
  async say({ count, asks = count, expected }) {
    let [next, wrong] = [0, 0];
    const call = async () => {
      while (next < asks) if ((await say(next++ % count)) !== expected) wrong += 1;
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
    return wrong;
  },

  /** Resolves once each subscriber has its first state. A lost room ends the process. */
  async follow({ count }) {
    behind = count;
    for (let at = 0; at < count; at += 1) {
      roomAt(at).snapshots$.subscribe(({ context }) => {
        if (context.count === wanted && --behind === 0) followed.emit('all');
      });
    }
    await once(followed, 'all');
  },

  /** Asks each room again, and waits until its subscriber has seen that. */
  async sayAgain({ count }) {
    [behind, wanted] = [count, wanted + 1];
    const [wrong] = await Promise.all([
      orders.say({ count, expected: wanted }),
      once(followed, 'all'),
    ]);
    return wrong;
  },

  fill: ({ values }) => roomAt(0).ask({ type: 'fill', values }, PATIENT),

  async touchShards() {
    await Promise.all(kinds.map((kind) => kind.list({ limit: 1 }, PATIENT)));
  },

  cpuUs: () => process.cpuUsage().user + process.cpuUsage().system,

  heapBytes() {
    globalThis.gc();
    return process.memoryUsage().heapUsed;
  },

  stop: () => cluster.stop(),
};

process.on('message', async (order) => process.send({ value: await orders[order.type](order) }));
process.on('disconnect', () => process.exit());
process.send({});
