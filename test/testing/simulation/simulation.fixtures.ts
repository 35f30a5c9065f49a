import { onTestFinished } from 'vitest';
import {
  createSimulation,
  type Simulation,
  type SimulationOptions,
} from '../../../src/testing/index.ts';

/** A simulation for one test, checked for leftovers at the end. */
export function simulation(options: SimulationOptions = {}) {
  const sim = createSimulation({ config: { heartbeatIntervalMs: 1_000 }, ...options });
  onTestFinished(() => sim.dispose());
  return sim;
}

export async function converged(options: SimulationOptions = {}) {
  const sim = simulation(options);
  sim.start();
  await sim.waitForConvergence();
  return sim;
}

/** The names of the connected nodes, for each node. */
export function picture({ nodes }: Simulation): Record<string, string> {
  const seen = nodes.map((node) => {
    const others = node.status === 'running' ? node.cluster.getConnectedNodes() : [];
    return [node.name, others.map(({ id }) => id.slice(0, id.indexOf('@'))).join()] as const;
  });
  return Object.fromEntries(seen);
}
