// The dials a second of simulated clusters whose seeds are all down, with and without
// `waitForNodes`. Times are virtual, so the figures do not depend on the host.
//
//   npm run bench -- redials [--nodes 20,200]

import { createSimulation } from '../../dist/testing/index.js';
import { readOptions, text } from '../../harness/options.mjs';

const { nodes } = readOptions({
  nodes: text('20,200', 'numbers from 5 to 999, with commas', (given) =>
    /^(?:[5-9]|[1-9]\d\d?)(?:,(?:[5-9]|[1-9]\d\d?))*$/.test(given),
  ),
});
const SEEDS = ['n1', 'n2', 'n3'];
const MINUTE_MS = 60_000;

for (const size of nodes.split(',').map(Number)) {
  for (const waitForNodes of [4, 1]) {
    for (const wereUp of [true, false]) console.log(await measure(size, waitForNodes, wereUp));
  }
}

/** If the seeds never were up, the other nodes have not met, and cannot know how many they are. */
async function measure(size, waitForNodes, wereUp) {
  const names = Array.from({ length: size }, (_, index) => `n${index + 1}`);
  let dials = 0;
  const sim = createSimulation({
    maxTraceLines: 1,
    nodes: names.map((name) => ({ name, seeds: SEEDS })),
    // Rare heartbeats keep the simulation of a large cluster fast. They do not affect the dials.
    config: { waitForNodes, heartbeatIntervalMs: 2 * MINUTE_MS },
    ports: (_, { network }) => ({
      network: {
        listen: (...given) => network.listen(...given),
        dial: (...given) => {
          dials += 1;
          return network.dial(...given);
        },
      },
    }),
  });
  sim.start(wereUp ? names : names.slice(SEEDS.length));
  if (wereUp) {
    await sim.waitForConvergence({ withinMs: 10 * MINUTE_MS });
    sim.kill(SEEDS);
  }
  // Skip the first dials, which are frequent with the usual backoff too.
  sim.run(MINUTE_MS / 2);
  dials = 0;
  sim.run(MINUTE_MS / 2);
  const seeds = wereUp ? 'have crashed' : 'were never up';
  return `${size} nodes, waitForNodes: ${waitForNodes}, 3 seeds that ${seeds}: ${(dials / 30).toFixed(1)} dials/s`;
}
