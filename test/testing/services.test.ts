/** Whole tests of a service, as users write them with a simulation. */
import { expect, it, onTestFinished } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { createSimulation, type Timer } from '../../src/testing/index.ts';

it('a simulated cluster converges again after its seed loses power, and after the seed restarts', async () => {
  const sim = createSimulation({ seed: 7, nodes: 3 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();

  sim.kill('n1', { power: false });
  await sim.waitForConvergence();
  expect(sim.node('n2').cluster.getConnectedNodeCount()).toBe(1);

  sim.start('n1');
  await sim.waitForConvergence();
});

it('a service that runs on the simulated clock of each node sees two connected peers', async () => {
  const counts = new Map<string, number>();
  const sim = createSimulation({
    onStart: ({ name, cluster, clock }) => {
      let timer: Timer;
      const count = () => {
        counts.set(name, cluster.getConnectedNodeCount());
        timer = clock.setTimeout(count, 1_000);
      };
      cluster.onStatusChange((status) => {
        if (status === 'running') count();
        else clock.clearTimeout(timer);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(10_000);
  expect([...counts.values()]).toEqual([2, 2, 2]);
});

const DAY_MS = 86_400_000;
const trial = setup({ delays: { trial: 30 * DAY_MS } }).createMachine({
  initial: 'invited',
  states: {
    invited: { on: { start: 'running' } },
    running: { after: { trial: 'expired' } },
    expired: {},
  },
});
const trialKind = defineKind({ name: 'trials', machine: trial });

it('in a simulation, a delay of thirty days fires although two of three nodes are killed', async () => {
  const sim = createSimulation({
    onStart: ({ cluster }) => {
      entities(cluster, trialKind);
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  const ann = await sim.settle(entities(sim.node('n2').cluster, trialKind).create('ann'));
  await sim.settle(ann.ask({ type: 'start' }));

  await sim.skip(29 * DAY_MS);
  sim.kill(['n1', 'n3']);
  expect(await sim.settle(ann.snapshot())).toMatchObject({ value: 'running' });
  await sim.skip(DAY_MS);
  expect(await sim.settle(ann.snapshot())).toMatchObject({ value: 'expired' });
});

it('in a simulation, `roundTrip` measures the time to a node, and times out when the link is cut', async () => {
  const sim = createSimulation({ nodes: 2 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();

  const { cluster } = sim.node('n1');
  const { id } = sim.node('n2');
  expect(await sim.settle(cluster.roundTrip(id))).toBeLessThan(4);
  sim.cut('n1', 'n2');
  await expect(sim.settle(cluster.roundTrip(id))).rejects.toMatchObject({ reason: 'timeout' });
});

it('a simulated cluster converges again after a degraded network is restored', async () => {
  const sim = createSimulation({ network: { latencyMs: { min: 20, max: 40 }, loss: 0.02 } });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();

  sim.cut('n1', 'n2'); // n3 still reaches both
  sim.degrade({ loss: 0.3, duplicate: 0.1, reorder: 0.2, bytesPerSecond: 20_000 }, 'n3', 'n1');
  sim.slowReceiver('n2', 2_000);
  await sim.advance(60_000);

  sim.restore();
  await sim.waitForConvergence();
  expect(sim.node('n1').cluster.getConnectedNodeCount()).toBe(2);
});
