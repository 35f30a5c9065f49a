import { onTestFinished } from 'vitest';
import { createMachine, enqueueActions, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

type Child = 'wait' | 'ship' | 'finish';

export async function startParents() {
  const signals: AbortSignal[] = [];
  const warnings: string[] = [];
  const machine = setup({
    types: { input: {} as { child: Child; count: number } },
    actors: {
      wait: step(({ signal }) => new Promise(() => signals.push(signal))),
      ship: runEntity('parcels', { cancel: null }),
      finish: createMachine({ initial: 'done', states: { done: { type: 'final' } } }),
    },
  }).createMachine({
    context: ({ input }) => input,
    entry: enqueueActions(({ context: { child, count }, enqueue }) => {
      for (let at = 0; at < count; at += 1) enqueue.spawnChild(child, { id: `c${at}`, input: {} });
    }),
  });
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(1_000);
  const { cluster } = sim.node('n1');
  cluster.events$.subscribe((event) => {
    if (event.type === 'entity.troubled') warnings.push(String(event.error));
  });
  const parents = entities(cluster, defineKind({ name: 'parents', machine, idleMs: 100 }));
  await sim.settle(parents.started);
  const create = (key: string, child: Child, count: number) =>
    sim.settle(parents.create(key, { child, count }));
  return { sim, parents, create, signals, warnings };
}
