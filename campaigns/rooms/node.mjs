// One node that serves rooms or is a candidate for the singleton, as in docs/cluster/.
import { Cluster } from '../../dist/index.js';
import { actorHandler, meshTransport, Node } from '../../dist/sharding/index.js';
import { runCommands } from '../../harness/run-commands.mjs';
import { machine, SHARDS } from './machine.mjs';

const ROLES = {
  async rooms() {
    const handler = actorHandler(() => machine, { handOver: true, cacheSize: 10_000 });
    const node = new Node({ transport: meshTransport(Cluster), numShards: SHARDS, handler });
    void node.run();
    await node.started;
  },
  async singleton() {
    Cluster.actors.behaviors.register('log', machine);
    await Cluster.actors.singleton('log', { input: { key: 'log' }, minNodes: 2, handOver: true });
  },
};

runCommands({
  async start(config, role) {
    await Cluster.start(config);
    await ROLES[role]();
    return Cluster.getLocalNodeId();
  },
});
