/** Simulated nodes that run replicas of a service. */
import type { Ref } from '../../src/index.ts';
import {
  createSimulation,
  type SimulatedNode,
  type Simulation,
  type SimulationOptions,
} from '../../src/testing/index.ts';

export const sleep = ({ clock }: SimulatedNode, ms: number) =>
  new Promise<void>((resolve) => clock.setTimeout(resolve, ms));

/** Connected nodes. Their behavior `work` waits for the given time, and replies the node's name. */
export async function services(options: SimulationOptions = {}) {
  const warnings: string[] = [];
  const sim = createSimulation({
    network: { latencyMs: { min: 5, max: 5 } },
    ...options,
    onStart: (node) => {
      node.cluster.actors.behaviors.register('work', async (ms: number) => {
        if (ms > 0) await sleep(node, ms);
        return node.name;
      });
      node.cluster.events$.subscribe((event) => {
        if (event.type === 'warning' && event.code === 'CHARTMESH_DRAIN_TIMEOUT')
          warnings.push(event.message);
      });
      options.onStart?.(node);
    },
  });
  sim.start();
  await sim.waitForConvergence();
  const actorsOf = (name: string) => sim.node(name).cluster.actors;
  return { sim, warnings, actorsOf };
}

/** Spawns `work` on the node, as a member of the group `workers` and under the node's name. */
export async function addWorker(sim: Simulation, name: string): Promise<Ref> {
  const { actors } = sim.node(name).cluster;
  const ref = await sim.settle(actors.spawn('work'));
  await sim.settle(actors.group('workers').join(ref));
  await sim.settle(actors.register(name, ref));
  await sim.advance(50);
  return ref;
}

/** The reply, or the reason and `delivered` of the failure. */
export const outcomeOf = (asked: Promise<unknown> | undefined) =>
  Promise.resolve(asked).catch((error) => `${error.reason ?? error.code}, ${error.delivered}`);

/** The virtual time until the promise resolves. */
export async function timeOf(sim: Simulation, promise: Promise<unknown>): Promise<number> {
  const before = sim.clock.now();
  await sim.settle(promise);
  return Math.round(sim.clock.now() - before);
}
