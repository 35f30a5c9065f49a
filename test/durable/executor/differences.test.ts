/** Where an entity behaves differently from a plain actor. */
import { expect, test } from 'vitest';
import {
  type AnyStateMachine,
  cancel,
  createActor,
  createMachine,
  fromCallback,
  fromPromise,
  type MachineContext,
  raise,
  sendParent,
  sendTo,
  setup,
} from 'xstate';
import { count, muteWarnings, tick, VirtualClock } from './effect-recorder.ts';
import { openProcess } from './process.ts';

muteWarnings();

type See = (text: string) => void;

/** What is observed of a plain actor and of an entity. */
async function both(make: (see: See) => AnyStateMachine, ...events: readonly string[]) {
  const seen: { plain: string[]; entity: string[] } = { plain: [], entity: [] };
  const clock = new VirtualClock();
  const actor = createActor(
    make((text) => seen.plain.push(text)),
    { clock },
  );
  actor.subscribe({ error: () => {} });
  actor.start();
  for (const type of events) actor.send({ type });
  await clock.advance(50);
  const shop = openProcess(make((text) => seen.entity.push(text)));
  await tick();
  for (const type of events) shop.ask({ type }).catch(() => {});
  await shop.clock.advance(50);
  return seen;
}

test("in an entity's action, `self` already has the new state, unlike in a plain actor", async () => {
  const make = (see: See) =>
    createMachine({
      initial: 'a',
      states: {
        a: {
          on: { GO: { target: 'b', actions: ({ self }) => see(String(self.getSnapshot().value)) } },
        },
        b: {},
      },
    });
  expect(await both(make, 'GO')).toEqual({ plain: ['a'], entity: ['b'] });
});

test('in an entity, a message to a child arrives even if a later action of the same transition throws, unlike in a plain actor', async () => {
  const make = (see: See) => {
    const kid = createMachine({ on: { HI: { actions: () => see('kid hears') } } });
    return setup({ actors: { kid } }).createMachine({
      invoke: { src: 'kid', id: 'kid' },
      on: { GO: { actions: [sendTo('kid', { type: 'HI' }), () => Object(null).a.b] } },
    });
  };
  expect(await both(make, 'GO')).toEqual({ plain: [], entity: ['kid hears'] });
});

test('in an entity, the event of a starting callback arrives after those of sibling machines, unlike in a plain actor', async () => {
  const make = (see: See) =>
    setup({
      actors: {
        fast: fromCallback(({ sendBack }) => sendBack({ type: 'CALLBACK' })),
        machine: createMachine({ entry: sendParent({ type: 'MACHINE' }) }),
      },
    }).createMachine({
      invoke: [{ src: 'fast' }, { src: 'machine' }],
      on: { '*': { actions: ({ event }) => see(event.type) } },
    });
  expect(await both(make)).toEqual({
    ...{ plain: ['CALLBACK', 'MACHINE'], entity: ['MACHINE', 'CALLBACK'] },
  });
});

test('in an entity, events that arrive together are all processed before the first action runs, unlike in a plain actor', async () => {
  const make = (see: See) =>
    createMachine({
      context: (): MachineContext => ({ n: 0 }),
      on: {
        ADD: {
          actions: [
            count('n'),
            ({ self, context }) => see(`${context.n} of ${self.getSnapshot().context.n}`),
          ],
        },
      },
    });
  expect(await both(make, 'ADD', 'ADD')).toEqual({
    ...{ plain: ['1 of 0', '2 of 1'], entity: ['1 of 2', '2 of 2'] },
  });
});

test('in an entity, a promise that is cancelled before its start was stored never starts, unlike in a plain actor', async () => {
  const make = (see: See) =>
    createMachine({
      initial: 'a',
      states: {
        a: { on: { GO: 'b' } },
        b: { on: { GO: 'a' }, invoke: { src: fromPromise(async () => see('starts')) } },
      },
    });
  expect(await both(make, 'GO', 'GO')).toEqual({ plain: ['starts'], entity: [] });
});

test('in an entity, `cancel` stops all delayed events with the id, unlike in a plain actor', async () => {
  const make = (see: See) =>
    createMachine({
      on: {
        ADD: { actions: raise({ type: 'BOOM' }, { id: 'b', delay: 10 }) },
        STOP: { actions: cancel('b') },
        BOOM: { actions: () => see('boom') },
      },
    });
  expect(await both(make, 'ADD', 'ADD', 'STOP')).toEqual({ plain: ['boom'], entity: [] });
});
