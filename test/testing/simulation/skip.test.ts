import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

test('`skip` causes no warning about a blocked event loop, but a later `freeze` does', async () => {
  const warnings: string[] = [];
  const sim = createSimulation({
    config: { clusterSecret: 'the secret of a simulated service' },
    nodes: [{ name: 'n1' }],
    onStart: ({ cluster }) => {
      entities(cluster, defineKind({ name: 'orders', machine: createMachine({}) }));
      cluster.events$.subscribe((event) => event.type === 'warning' && warnings.push(event.code));
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.skip(3_600_000);
  expect(warnings).toEqual([]);
  sim.freeze('n1');
  await sim.advance(60_000);
  sim.thaw('n1');
  await sim.advance(1_000);
  expect(warnings).toEqual(['CHARTMESH_BLOCKED']);
});
