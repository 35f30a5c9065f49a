/** Entities do not wait for the seeds, so a node that is still starting can run steps. */
import { expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

test('a node that is stopped while it waits for a paused seed lets its running step finish', async () => {
  const calls: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: [{ name: 'seed' }, { name: 'worker', seeds: ['seed'] }],
  });
  const charge = async () => {
    calls.push(sim.node('worker').status);
    await new Promise<void>((resolve) => sim.node('worker').clock.setTimeout(resolve, 2_000));
    return 'charged';
  };
  const machine = sequence().step('charge', charge, { atMostOnce: true }).done();
  const payments = defineKind({ name: 'payments', machine });
  sim.start('seed');
  await sim.advance(1_000);
  sim.freeze('seed');
  sim.start('worker');
  const { cluster } = sim.node('worker');
  await sim.settle(entities(cluster, payments).create('p1'));
  await sim.advance(100);
  await sim.settle(cluster.stop());

  sim.thaw('seed');
  const successor = entities(sim.node('seed').cluster, payments);
  await sim.advance(1_000);
  expect(calls).toEqual(['starting']);
  expect((await sim.settle(successor.get('p1').snapshot()))?.status).toBe('done');
});
