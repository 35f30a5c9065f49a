import { describe, expect, it } from 'vitest';
import { createSimulation } from '../../src/testing/index.ts';
import { balanced, isWhole, startsMs } from './balanced-nodes.ts';

describe('nodes behind a load balancer', () => {
  // `test/processes/cluster/shared-seed.test.ts` makes a hundred starts.
  it('become one cluster within half a minute', async () => {
    expect((await startsMs(2)).filter((ms) => ms >= 30_000)).toEqual([]);
  });

  it('merge after a long partition in which two halves have formed separate clusters', async () => {
    const { sim } = balanced(1, 6);
    const [some, others] = [
      ['n1', 'n2', 'n3'],
      ['n4', 'n5', 'n6'],
    ];
    sim.cut(some, others);
    sim.start();
    await sim.advance(600_000);
    const counts = () => sim.nodes.map(({ cluster }) => cluster.getConnectedNodeCount());
    expect(counts()).toEqual([2, 2, 2, 2, 2, 2]);
    expect(sim.node('n1').cluster.getNodeIds()).toHaveLength(2);
    sim.heal();
    await sim.until(() => isWhole(sim), { withinMs: 150_000 });
    await sim.dispose();
  });

  it('together dial the balancer at most about eight times per backoff period, once all are connected', async () => {
    const world = balanced(1, 10);
    const { sim } = world;
    sim.start();
    await sim.advance(120_000);
    expect(isWhole(sim)).toBe(true);
    const before = world.dials;
    await sim.advance(150_000);
    // Five times the longest delay of 30 s. A delay is random, and at least half as long.
    expect(world.dials - before).toBeLessThanOrEqual(5 * 8 * 2);
    expect(world.dials - before).toBeGreaterThan(5 * 4);
    await sim.dispose();
  });
});

it('a seed that is the address of a connected node costs no further dials', async () => {
  let dials = 0;
  const sim = createSimulation({
    nodes: 3,
    ports: (_, { network }) => ({
      network: {
        listen: (at, handlers) => network.listen(at, handlers),
        dial: (to, done) => {
          dials += 1;
          return network.dial(to, done);
        },
      },
    }),
  });
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(10_000);
  dials = 0;
  await sim.advance(600_000);
  expect(dials).toBe(0);
  await sim.dispose();
});
