/** A stop closes a starting node at once, so such a node must not run steps. */
import { expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

/** The worker creates a payment while it waits for its seed, which is paused. */
async function joining() {
  const calls: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: [{ name: 'seed' }, { name: 'worker', seeds: ['seed'] }],
  });
  const charge = async () => {
    calls.push(sim.node('worker').status);
    await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 2_000));
    return 'charged';
  };
  const machine = sequence().step('charge', charge, { atMostOnce: true }).done();
  const payments = defineKind({ name: 'payments', machine });
  sim.start('seed');
  await sim.advance(1_000);
  sim.freeze('seed');
  sim.start('worker');
  const { cluster } = sim.node('worker');
  const created = entities(cluster, payments).create('p1');
  await sim.advance(1_000);
  return { sim, cluster, calls, created };
}

test('a node that is stopped while it waits for a seed has begun no step', async () => {
  const { sim, cluster, calls, created } = await joining();
  const [creation] = await sim.settle(Promise.allSettled([created, cluster.stop()]));
  expect([creation.status, calls]).toEqual(['rejected', []]);
});

test('a job that is created while the node waits for a seed runs once the node does', async () => {
  const { sim, calls, created } = await joining();
  await sim.settle(created);
  await sim.advance(5_000);
  expect(calls).toEqual(['running']);
});
