/**
 * Parents with many children: the cost of unloading them, and the warning about too many children.
 */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine, enqueueActions, StateMachine, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

type Child = 'wait' | 'ship' | 'finish';

async function startParents() {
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

test('unloading a parent keeps all its children', async () => {
  const { sim, parents, create } = await startParents();
  await create('a', 'ship', 100);
  await sim.advance(5_000);
  expect((await sim.settle(parents.get('a').snapshot()))?.questions).toHaveLength(100);
});

test('the work of unloading a parent grows linearly, not quadratically, with the number of its children', async () => {
  const { transition } = StateMachine.prototype;
  let copied = 0;
  // Method syntax keeps the function's name, by which chartmesh recognizes XState's own
  // `transition`.
  Object.assign(StateMachine.prototype, {
    transition(...given: Parameters<typeof transition>) {
      const [{ children }, { type }] = given;
      // XState copies the remaining children for each one that it stops.
      const count = Object.keys(children).length;
      if (type === 'xstate.stop') copied += (count * (count + 1)) / 2;
      return transition.apply(this, given);
    },
  });
  onTestFinished(() => void Object.assign(StateMachine.prototype, { transition }));
  const { sim, create } = await startParents();
  await create('a', 'ship', 160);
  await sim.advance(5_000);
  expect(copied).toBeGreaterThanOrEqual(160);
  // Stopping all children in one transition would make 12,880 copies.
  expect(copied).toBeLessThan(160 * 20);
});

test('forgetting a parent aborts each of its steps', async () => {
  const { sim, parents, create, signals } = await startParents();
  await create('a', 'wait', 40);
  await sim.advance(100);
  await sim.settle(parents.forget('a'));
  await sim.advance(100);
  expect(signals.map(({ reason }) => reason?.reason)).toEqual(Array(40).fill('cancelled'));
});

test('a node warns once of more than 1,000 children', { tags: 'slow' }, async () => {
  const { create, warnings } = await startParents();
  await create('a', 'ship', 1_000);
  expect(warnings).toEqual([]);
  for (const key of ['b', 'c']) await create(key, 'ship', 1_001);
  expect(warnings).toEqual([
    expect.stringMatching(/'parents' runs more than 1000 children.*docs\/recipes\/fan-out\.md/),
  ]);
});

test('the warning about over 1,000 children suggests `stopChild` if they have finished but are still in the record', {
  tags: 'slow',
}, async () => {
  const { create, warnings } = await startParents();
  await create('a', 'finish', 1_001);
  expect(warnings).toEqual([
    expect.stringMatching(/keeps more than 1000 children, including finished ones.*stopChild/),
  ]);
});
