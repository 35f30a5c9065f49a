/** Nodes whose only seed is a load balancer in front of all of them. */
import type { Network } from '../../src/ports.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { createSimulation, type Simulation } from '../../src/testing/index.ts';

const BALANCER = '10.0.9.9';

export interface Balanced {
  readonly sim: Simulation;
  /** The number of dials since the start. */
  dials: number;
}

/** The balancer routes each dial to a random node. */
export function balanced(seed: number, count: number): Balanced {
  const random = seededRandom(seed).fork('balancer');
  const names = Array.from({ length: count }, (_, index) => `n${index + 1}`);
  const sim = createSimulation({
    seed,
    nodes: names.map((name) => ({ name, seeds: [`${BALANCER}:4369`] })),
    config: { heartbeatIntervalMs: 15_000 },
    ports: (_, { network }) => ({ network: behindBalancer(network) }),
  });
  const world: Balanced = { sim, dials: 0 };
  const behindBalancer = (network: Network): Network => ({
    listen: (at, handlers) => network.listen(at, handlers),
    dial: (to, done) => {
      world.dials += 1;
      const chosen = names[Math.floor(random.float() * count)] ?? '';
      const host = to.host === BALANCER ? sim.node(chosen).address : to.host;
      return network.dial({ ...to, host }, done);
    },
  });
  return world;
}

export const isWhole = (sim: Simulation) =>
  sim.nodes.every(
    ({ cluster }) =>
      cluster.getStatus() === 'running' && cluster.getConnectedNodeCount() === sim.nodes.length - 1,
  );

/** For each of `starts` starts of eight nodes, the time until all are connected, sorted. */
export async function startsMs(starts: number): Promise<readonly number[]> {
  const tookMs: number[] = [];
  for (let seed = 1; seed <= starts; seed += 1) {
    const { sim } = balanced(seed, 8);
    sim.start();
    await sim.advance(100);
    while (!isWhole(sim) && sim.clock.now() < 60_000) await sim.advance(500);
    tookMs.push(sim.clock.now());
    await sim.dispose();
  }
  return tookMs.sort((a, b) => a - b);
}
