// One replica of the benchmark of services.
import { createTestCluster } from '../../dist/testing/index.js';
import { runCommands } from '../../harness/run-commands.mjs';

const cluster = createTestCluster();
const namesOf = (count) => Array.from({ length: count }, (_, index) => `method${index}`);

runCommands({
  async start(config) {
    await cluster.start(config);
    return cluster.getLocalNodeId();
  },

  heapKb() {
    globalThis.gc();
    return process.memoryUsage().heapUsed / 1_000;
  },

  async serve(count) {
    const methods = Object.fromEntries(namesOf(count).map((name) => [name, () => name]));
    const beganAt = performance.now();
    await cluster.actors.serve('wide', methods);
    return performance.now() - beganAt;
  },

  async callAll(count) {
    const wide = cluster.actors.service('wide');
    for (const name of namesOf(count)) {
      if ((await wide.ask(name)) !== name) throw new Error(`${name} gave a wrong reply`);
    }
  },
});
