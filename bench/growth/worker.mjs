// One process with several nodes, each with its own address and links.
import { nowMs } from './layout.mjs';

const { createTestCluster } = await import(`${process.argv[2]}testing/index.js`);

const METHODS = Object.fromEntries(
  Array.from({ length: 10 }, (_, index) => [`method${index}`, (input) => input]),
);

const nodes = new Map();
const downs = [];
/** For each node: its subscription, and since when it does not list the watched node. */
let watches = [];

const COMMANDS = {
  async start(config) {
    const cluster = createTestCluster();
    const topic = cluster.topic('news');
    const node = { cluster, topic, members: 1, lastMessage: null };
    cluster.availableNodes$.subscribe(() => {});
    cluster.nodeUp$.subscribe(() => {
      node.members += 1;
    });
    cluster.nodeDown$.subscribe(({ nodeId }) => {
      node.members -= 1;
      downs.push({ name: nodeId.split('@')[0], at: nowMs() });
    });
    topic.messages$.subscribe((message) => {
      node.lastMessage = message;
    });
    topic.gaps$.subscribe(() => {});
    await cluster.start(config);
    await cluster.actors.serve('echo', METHODS);
    const service = cluster.actors.service('echo');
    for (const method of Object.keys(METHODS)) {
      if ((await service.ask(method, 7, { timeoutMs: 60_000 })) !== 7)
        throw new Error(`a wrong result of ${method}`);
    }
    topic.publish(config.nodeName);
    nodes.set(config.nodeName, node);
  },
  async stop(name) {
    await nodes.get(name).cluster.stop();
    nodes.delete(name);
  },
  /** Watches a single node, and only for a while, so that no other phase pays for the search. */
  watch(name) {
    watches = [...nodes.values()].map(({ cluster }) => {
      const watch = { missingSince: null };
      watch.subscription = cluster.availableNodes$.subscribe((available) => {
        if (available.some((node) => node.name === name)) watch.missingSince = null;
        else watch.missingSince ??= nowMs();
      });
      return watch;
    });
  },
  endWatch() {
    for (const { subscription } of watches) subscription.unsubscribe();
    return watches.splice(0).map(({ missingSince }) => missingSince);
  },
  status: () => ({
    nodes: [...nodes.values()].map(({ members, lastMessage }) => ({ members, lastMessage })),
    downs: downs.splice(0),
  }),
  heapBytes() {
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  },
};

// A command that fails ends the process, and with it the benchmark.
process.on('message', async ([number, name, value]) =>
  process.send([number, await COMMANDS[name](value)]),
);
process.on('disconnect', () => process.exit());
process.send([]);
