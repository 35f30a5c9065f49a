/** Seeds whose address stands for several nodes, as that of a load balancer does. */
import { expect, it } from 'vitest';
import { createSimulation } from '../../src/testing/index.ts';
import { isWhole } from './balanced-nodes.ts';

it('nodes connect to the node that the host name of their seed resolves to later', async () => {
  const service = ['service:4369'];
  const sim = createSimulation({
    nodes: [
      { name: 'n1', seeds: [] },
      { name: 'n2', seeds: service },
      { name: 'n3', seeds: [] },
      { name: 'n4', seeds: service },
    ],
    hosts: { service: ['10.0.0.1'] },
  });
  sim.start(['n1', 'n2']);
  await sim.advance(120_000);
  sim.setAddresses('service', ['10.0.0.3']);
  sim.start(['n3', 'n4']);
  await sim.until(() => isWhole(sim), { withinMs: 41_000 });
  expect(sim.nodes.map(({ cluster }) => cluster.getConnectedNodeCount())).toEqual([3, 3, 3, 3]);
  await sim.dispose();
});
