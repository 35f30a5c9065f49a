import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { reply } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

test('calls that do not fit into the link to the owner wait, and then succeed', async () => {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const machine = createMachine({ on: { scan: { actions: reply(() => 'clean') } } });
  const kind = defineKind({ name: 'files', machine, input: () => undefined });
  await sim.settle(entities(sim.node('n1').cluster, kind).started);
  const files = entities<typeof kind>(sim.node('n2').cluster, { name: 'files' });
  const event = { type: 'scan', text: 'x'.repeat(900_000) };
  await sim.settle(files.get('first').ask(event));
  const calls = Array.from({ length: 40 }, (_, n) => files.get(`f${n}`).ask(event));
  expect(await sim.settle(Promise.all(calls))).toEqual(Array(40).fill('clean'));
});
