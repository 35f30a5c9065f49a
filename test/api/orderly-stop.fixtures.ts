import type { Simulation } from '../../src/testing/index.ts';
import { sleep } from './services.ts';

/** Spawns a server on n2 that counts casts, and whose asks take the given time. */
export function spawnServer(
  sim: Simulation,
  terminate: (reason: string, count: number) => unknown,
) {
  const node = sim.node('n2');
  node.cluster.actors.behaviors.register('server', {
    init: () => 0,
    handleCall: (ms: number, count: number) => sleep(node, ms).then(() => ['done', count] as const),
    handleCast: (_: unknown, count: number) => sleep(node, 10).then(() => count + 1),
    terminate,
  });
  return sim.settle(node.cluster.actors.spawn('server'));
}

export const stop = (sim: Simulation) => sim.node('n2').cluster.stop();
