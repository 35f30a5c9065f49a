import { onTestFinished } from 'vitest';
import { assign, createMachine, type InspectionEvent } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { rooms } from '../../../src/rooms/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

export const machine = createMachine({
  context: { password: 'hunter2', count: 0 },
  initial: 'open',
  invoke: { id: 'helper', src: createMachine({}) },
  states: {
    open: {
      on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) }, end: 'ended' },
    },
    ended: { type: 'final' },
  },
});
const kind = defineKind({ name: 'carts', machine });

export const nameOf = ({ actorRef }: InspectionEvent) => String(Reflect.get(actorRef, 'id'));

/** A node with a room, an entity and a spawned actor, and a peer that has none of them. */
export async function busyNode(config = {}) {
  const sim = createSimulation({ seed: 1, nodes: 2, config });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const { cluster } = sim.node('n1');
  const games = rooms(cluster, { name: 'games', machine });
  const carts = entities(cluster, kind);
  cluster.actors.behaviors.register('counter', machine);
  await sim.advance(1_000);
  await sim.settle(cluster.actors.spawn('counter', { on: cluster.getLocalNodeId() }));
  const room = await sim.settle(games.create('g1'));
  const cart = await sim.settle(carts.create('c1'));
  await sim.settle(Promise.all([room.ask({ type: 'add' }), cart.ask({ type: 'add' })]));
  return { sim, cluster, games, carts, room, cart };
}
