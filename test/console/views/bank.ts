/** A simulated cluster with a console, for tests of what its views say. */
import { onTestFinished } from 'vitest';
import type { ConsoleUser } from '../../../src/console/index.ts';
import type { Place } from '../../../src/console/protocol/place.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { consoleOf } from '../client.ts';

export async function openBank(nodes = 1) {
  const sim = createSimulation({ seed: 1, nodes });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const { cluster } = sim.node('n1');
  const ops = consoleOf(cluster);
  const view = async <T>(route: string, place: Place = {}, user?: ConsoleUser): Promise<T> => {
    // The handler shares one reading of the cluster for half a second.
    await sim.advance(600);
    return sim.settle(ops.view<T>(route, place, user));
  };
  return { sim, cluster, ops, view };
}
