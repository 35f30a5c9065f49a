import { onTestFinished } from 'vitest';
import { type AnyStateMachine, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { createSimulation } from '../../../src/testing/index.ts';

export const endless = (options = {}) =>
  setup({
    actors: { work: step(() => new Promise(() => {}), { timeoutMs: 600_000, ...options }) },
  }).createMachine({
    initial: 'open',
    states: {
      open: { on: { go: 'working' }, after: { 60000: 'working' } },
      working: { invoke: { id: 'work', src: 'work' } },
    },
  });

export async function serve(machine: AnyStateMachine, options = {}) {
  const kind = defineKind({ name: 'jobs', machine, idleMs: 1_000, ...options });
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    onStart: ({ cluster }) => void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const cluster = () => sim.node('n1').cluster;
  const jobs = entities<typeof kind>(cluster(), { name: 'jobs' });
  const holderOf = async (key: string) => {
    const shown = new InventoryReader(cluster()).show({ machine: 'entity:jobs', key });
    return (await sim.settle(shown))?.holder;
  };
  const create = (count: number) =>
    sim.settle(Promise.all(Array.from({ length: count }, (_, n) => jobs.create(`j-${n}`))));
  return { sim, jobs, cluster, holderOf, create };
}
