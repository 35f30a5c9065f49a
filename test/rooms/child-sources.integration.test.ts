import { expect, test } from 'vitest';
import { type AnyActorRef, assign, createMachine, setup } from 'xstate';
import { rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';

test('a child spawned by logic or by name keeps that as its `src` after its room has moved twice', async () => {
  const seen: unknown[] = [];
  const bot = createMachine({});
  const machine = setup({
    types: { context: {} as { bots: AnyActorRef[] } },
    actors: { bot },
  }).createMachine({
    context: { bots: [] },
    on: {
      add: { actions: assign({ bots: ({ spawn }) => [spawn(bot), spawn('bot')] }) },
      look: {
        actions: ({ context }) => seen.push(context.bots.map(({ src }) => src === bot || src)),
      },
    },
  });
  const sim = createSimulation({ nodes: 3 });
  sim.start();
  await sim.waitForConvergence();
  const serve = (node: string) => rooms(sim.node(node).cluster, { name: 'games', machine });
  const room = await sim.settle(serve('n1').create('g'));
  await sim.settle(room.ask({ type: 'add' }));
  for (const [from, to] of [
    ['n1', 'n2'],
    ['n2', 'n3'],
  ] as const) {
    const games = serve(to);
    await sim.settle(games.list());
    await sim.settle(sim.node(from).cluster.stop());
    await sim.settle(games.get('g').ask({ type: 'look' }));
  }
  expect(seen).toEqual([
    [true, 'bot'],
    [true, 'bot'],
  ]);
});
