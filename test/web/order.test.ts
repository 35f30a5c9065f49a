/** A transition that only reorders a Set, a Map or the keys of an object counts as a change. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind } from '../../src/durable/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { SETUPS, serve } from './engines.ts';
import { through } from './node-bridge.ts';

type Turns = Set<string> | Map<string, number> | Record<string, number>;

const FORMS: [string, (names: string[]) => Turns][] = [
  ['a Set', (names) => new Set(names)],
  ['a Map', (names) => new Map(names.map((name) => [name, 0]))],
  ['an object', (names) => Object.fromEntries(names.map((name) => [name, 0]))],
];

const namesIn = (turns: Turns) =>
  turns instanceof Set || turns instanceof Map ? [...turns.keys()] : Object.keys(turns);

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  async function open(turnsOf: (names: string[]) => Turns) {
    const machine = setup({
      types: {
        context: {} as { turns: Turns; moves: number },
        events: {} as { type: 'pass' } | { type: 'move' },
      },
    }).createMachine({
      context: () => ({ turns: turnsOf(['ann', 'bob']), moves: 0 }),
      on: {
        pass: {
          actions: assign({ turns: ({ context }) => turnsOf(namesIn(context.turns).reverse()) }),
        },
        move: { actions: assign({ moves: ({ context }) => context.moves + 1 }) },
      },
    });
    const sim = createSimulation({ seed: 1, nodes: 1 });
    sim.start();
    const games = serve(engine, sim.node('n1').cluster, defineKind({ name: 'games', machine }));
    const hooks = { checked: () => {} };
    const exposed = expose(games, {
      read: () => true,
      view: ({ context }) => Object.fromEntries(namesIn(context.turns).map((name) => [name, 0])),
      events: { move: null },
      send({ caller, context }) {
        hooks.checked();
        return namesIn(context.turns)[0] === caller.id;
      },
    });
    const api = through(path, web({ caller: () => ({ id: 'ann' }), kinds: { games: exposed } }));
    onTestFinished(async () => {
      api.close();
      await sim.dispose();
    });
    await sim.settle(games.create('g', undefined));
    const page = connect<typeof api>('http://games.test', {
      fetch: (url, init) => api(new Request(url, init)),
      clock: sim.clock,
      random: seededRandom(1),
    }).entity('games', 'g');
    return { sim, game: games.get('g'), page, hooks };
  }

  test.each(FORMS)(
    'a page gets a new view after a transition that only reorders %s',
    async (_, turnsOf) => {
      const { sim, game, page } = await open(turnsOf);
      page.subscribe(() => {});
      await sim.advance(500);
      await sim.settle(game.ask({ type: 'pass' }));
      await sim.advance(500);
      expect(Object.keys(page.getSnapshot().context ?? {})).toEqual(['bob', 'ann']);
      expect(page.getSnapshot().can({ type: 'move' })).toBe(false);
    },
  );

  test.each(FORMS)(
    'an event is forbidden if `send` depends on the order of %s, and that order changes before the event runs',
    async (_, turnsOf) => {
      const { sim, game, page, hooks } = await open(turnsOf);
      hooks.checked = () => {
        hooks.checked = () => {};
        void game.ask({ type: 'pass' });
      };
      const failure = { reason: 'forbidden', delivered: 'no' };
      await expect(sim.settle(page.ask({ type: 'move' }))).rejects.toMatchObject(failure);
      expect((await sim.settle(game.snapshot()))?.context.moves).toBe(0);
    },
  );
});
