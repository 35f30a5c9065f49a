import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';

const load = createMachine({
  context: ({ input }) => ({ input }),
  initial: 'loading',
  states: { loading: { after: { 15000: 'loaded' } }, loaded: { type: 'final' } },
  output: ({ context }) => context.input,
});

/** Each name but `log` stands for an invocation of `load` without an id, which returns that name. */
function machineOf(names: string) {
  const invocation = (name: string) =>
    name === 'log'
      ? { src: 'log' }
      : {
          src: 'load',
          input: name,
          onDone: { actions: assign({ [name]: ({ event }) => event.output }) },
        };
  const config: object = { context: {}, invoke: names.split(' ').map(invocation) };
  return createMachine(config, { actors: { load, log: createMachine({}) } });
}

test.each([
  ['changes nothing', 'deck rules', 'deck rules'],
  ['appends another actor', 'deck rules', 'deck rules log'],
  ['removes the last actor', 'deck rules log', 'deck rules'],
  ['appends the same actor again', 'deck rules', 'deck rules map'],
])(
  'two invocations of one actor without ids get their own results after a deploy that %s',
  async (_, before, after) => {
    let games!: Rooms;
    const sim = createSimulation({
      seed: 1,
      nodes: 2,
      onStart({ name, cluster }) {
        games = rooms(cluster, {
          name: 'games',
          machine: machineOf(name === 'n1' ? before : after),
        });
      },
    });
    onTestFinished(() => sim.dispose());
    sim.start('n1');
    await sim.advance(3_000);
    await sim.settle(games.create('g', undefined));
    sim.start('n2');
    await sim.advance(3_000);
    await sim.settle(sim.node('n1').cluster.stop());
    await sim.advance(20_000);
    const snapshot = await sim.settle(games.get('g').snapshot());
    expect(snapshot?.context).toEqual({ deck: 'deck', rules: 'rules' });
  },
);
