/** Tests how much dialling is spent on nodes that are permanently gone or were never reachable. */
import { expect, it } from 'vitest';
import { createSimulation, type SimulatedConfig } from '../../src/testing/index.ts';

/** Records when the first node dials, by host. */
function watched(count: number, config: SimulatedConfig) {
  const dialsMs = new Map<string, number[]>();
  const sim = createSimulation({
    // Each node has the previous one as its seed.
    nodes: Array.from({ length: count }, (_, index) => ({
      name: `n${index + 1}`,
      seeds: index === 0 ? [] : [`n${index}`],
    })),
    config,
    ports: ({ name }, { network }) => ({
      network: {
        listen: (at, handlers) => network.listen(at, handlers),
        dial: (to, done) => {
          const times = [...(dialsMs.get(to.host) ?? []), sim.clock.now()];
          if (name === 'n1') dialsMs.set(to.host, times);
          return network.dial(to, done);
        },
      },
    }),
  });
  return { sim, dialsMs };
}

it('an address that refuses connections is redialled on schedule, however many other addresses time out', async () => {
  // Ten absent nodes with `maxDials: 1` correspond to eighty with the default limit.
  const { sim, dialsMs } = watched(12, { reconnectMaxDelayMs: 2_000, limits: { maxDials: 1 } });
  sim.start();
  await sim.waitForConvergence();
  for (let lost = 3; lost <= 12; lost += 1) sim.kill(`n${lost}`, { power: false });
  // Only the process ends, so its host refuses connections instead of ignoring them.
  sim.kill('n2');
  await sim.advance(30_000);
  dialsMs.clear();
  await sim.advance(300_000);
  const [first, ...later] = dialsMs.get('10.0.0.2') ?? [];
  const waitsMs = later.map((ms, index) => ms - ((index > 0 ? later[index - 1] : first) ?? 0));
  expect(waitsMs.length).toBeGreaterThan(150);
  expect(Math.max(...waitsMs)).toBeLessThan(2_600);
  await sim.dispose();
});

it('a node known only by gossip is dialled for `hearsayRetentionMs`, and no longer', async () => {
  const { sim, dialsMs } = watched(3, { limits: { hearsayRetentionMs: 60_000 } });
  sim.cut('n1', 'n3');
  sim.start();
  // Two heartbeats: n1 learns of n3 from n2.
  await sim.advance(10_000);
  expect(sim.node('n1').cluster.getNodeIds()).toHaveLength(2);
  for (const name of ['n2', 'n3']) sim.kill(name, { power: false });
  await sim.advance(60_000);
  expect(dialsMs.get('10.0.0.3')?.length).toBeGreaterThan(2);
  dialsMs.clear();
  await sim.advance(3_600_000);
  expect(dialsMs.get('10.0.0.3')).toBeUndefined();
  // n1 had been connected to n2, so it keeps dialling n2 for up to a day.
  expect(dialsMs.get('10.0.0.2')?.length).toBeGreaterThan(100);
  await sim.dispose();
});

it('an unreachable node is dialled beyond `hearsayRetentionMs` while other nodes report it as alive', async () => {
  const { sim } = watched(3, { limits: { hearsayRetentionMs: 60_000 } });
  sim.cut('n1', 'n3');
  sim.start();
  await sim.advance(600_000);
  const { cluster } = sim.node('n1');
  const isConnected = () => cluster.getConnectedNodeCount() === 2;
  expect([isConnected(), cluster.getNodeIds().length]).toEqual([false, 2]);
  sim.heal();
  await sim.until(isConnected, { withinMs: 35_000 });
  await sim.dispose();
});
