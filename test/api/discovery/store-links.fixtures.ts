import { onTestFinished } from 'vitest';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';
import { storeLinksOf } from './counters.ts';

export const clusterSecret = 'the secret of a shop without a network';
const NAMES = ['n1', 'n2', 'n3'];

/** Three nodes between which TCP does not work. */
export async function withoutNetwork(options: SimulationOptions = {}) {
  const sim = createSimulation({
    nodes: NAMES.map((name) => ({ name, seeds: [] })),
    config: { links: 'auto', clusterSecret },
    ...options,
  });
  onTestFinished(() => sim.dispose());
  sim.cut(NAMES, NAMES);
  sim.start();
  await sim.advance(4_000);
  const clusters = NAMES.map((name) => sim.node(name).cluster);
  const downs: string[] = [];
  const warnings: string[] = [];
  for (const cluster of clusters) {
    cluster.onNodeDown((_, reason) => downs.push(reason));
    cluster.events$.subscribe((event) => event.type === 'warning' && warnings.push(event.code));
  }
  const storeLinks = () => clusters.map((cluster) => storeLinksOf(cluster).length);
  const peers = () => clusters.map((cluster) => cluster.getConnectedNodeCount());
  return { sim, clusters, downs, warnings, storeLinks, peers };
}
