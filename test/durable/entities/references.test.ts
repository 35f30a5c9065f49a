/** The reference from `get(key)` reaches its entity, wherever that runs. */
import { expect, expectTypeOf, test } from 'vitest';
import { assign, sendTo, setup } from 'xstate';
import { type EntityRef, entities } from '../../../src/durable/index.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { counter } from './machines.ts';
import { ASKER, Service } from './service.ts';

test('a reference exposes no node or actor id, and cannot stop the entity', () => {
  const ref = entities<typeof counter>(createTestCluster(), { name: 'counters' }).get('a');
  const names = ['nodeId', 'uid', 'number', 'stop'];
  expect(names.filter((name) => name in ref)).toEqual([]);
  expectTypeOf(ref).not.toHaveProperty('nodeId');
  expectTypeOf(ref).not.toHaveProperty('uid');
  expectTypeOf(ref).not.toHaveProperty('number');
  expectTypeOf<typeof ref.stop>().toBeNever();
});

interface Keep {
  readonly type: 'keep';
  readonly to: EntityRef;
}

/** Keeps a reference, and forwards numbers to it. */
const passer = setup({
  types: {} as {
    context: { readonly to: EntityRef | null };
    events: Keep | { readonly type: 'pass'; readonly number: number };
  },
}).createMachine({
  context: { to: null },
  on: {
    keep: { actions: assign({ to: ({ event }) => event.to }) },
    pass: {
      actions: sendTo(
        ({ context }) => context.to as EntityRef,
        ({ event: { number } }) => ({ type: 'add', number }),
      ),
    },
  },
});

test('a reference in a message or a context still reaches the entity, also once stored', async () => {
  const service = await Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => {
      cluster.actors.behaviors.register('passer', passer);
      return [
        { name: 'counters', machine: counter },
        { name: 'passers', machine: passer },
      ];
    },
  });
  const { simulation } = service;
  const to = service.of<typeof counter>('counters').get('a');
  const stored = service.of<typeof passer>('passers').get('p');
  await simulation.settle(stored.ask({ type: 'keep', to }));
  simulation.kill('n1');
  simulation.start('n1');
  await simulation.settle(stored.ask({ type: 'pass', number: 1 }));

  const { actors } = simulation.node(ASKER).cluster;
  const on = simulation.node('n1').id;
  const actor = await simulation.settle(actors.spawn<typeof passer>('passer', { on }));
  actor.send({ type: 'keep', to });
  actor.send({ type: 'pass', number: 2 });
  const { context } = Object(await simulation.settle(actor.snapshot()));
  expect(to.equals(context.to)).toBe(true);
  await simulation.settle(context.to.ask({ type: 'add', number: 3 }));
  expect(await simulation.settle(to.snapshot())).toMatchObject({ context: { numbers: [1, 2, 3] } });
});
