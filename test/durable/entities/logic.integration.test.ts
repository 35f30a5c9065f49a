import { describe, expect, test } from 'vitest';
import {
  type AnyActorLogic,
  assign,
  createMachine,
  forwardTo,
  fromTransition,
  raise,
  sendParent,
} from 'xstate';
import { EndlessLoopError } from '../../../src/durable/index.ts';
import { entityOf } from './beside-xstate.ts';
import { count, GO } from './logic.fixtures.ts';

describe('a loop of transitions', () => {
  const counting = (until: number, options = {}) =>
    createMachine({
      context: { n: 0 },
      options,
      initial: 'idle',
      states: {
        idle: { on: { go: 'busy' } },
        busy: {
          always: [{ guard: ({ context }) => context.n < until, actions: count }, 'idle'],
        },
      },
    });
  const raising = createMachine({ on: { go: { actions: raise(GO) } } });
  const echo = fromTransition((state, _event, { self }) => {
    if (self._parent?.getSnapshot().status === 'active') self._parent.send(GO);
    return state;
  }, 0);
  const playing = (kid: AnyActorLogic) =>
    createMachine({ invoke: { id: 'kid', src: kid }, on: { go: { actions: forwardTo('kid') } } });

  test.each([
    ['always', counting(Number.POSITIVE_INFINITY)],
    ['raise', raising],
    ['two machines', playing(createMachine({ on: { go: { actions: sendParent(GO) } } }))],
    ['a machine and a function', playing(echo)],
  ])(
    'that is made of %s and never ends fails its event with an `EndlessLoopError`',
    { timeout: 60_000 },
    async (_, machine) => {
      const { ask } = await entityOf(machine);
      await expect(ask(GO)).rejects.toMatchObject({
        reason: 'threw',
        cause: { name: EndlessLoopError.name },
      });
    },
  );

  test('of 100,000 microsteps succeeds for two events in a row, because the limit applies to each event separately', {
    timeout: 60_000,
  }, async () => {
    const again = assign({ n: 0 }) as never;
    const machine = counting(100_000);
    machine.states.busy?.entry.push(again);
    const { ask, state } = await entityOf(machine);
    await ask(GO);
    await ask(GO);
    expect(await state()).toEqual({ value: 'idle', context: { n: 100_000 } });
  });

  test('ends at the `maxIterations` of its machine', {
    timeout: 60_000,
  }, async () => {
    const { ask, serve, simulation } = await entityOf(counting(50, { maxIterations: 10 }));
    await expect(ask(GO)).rejects.toMatchObject({
      cause: { message: expect.stringContaining('more than 10 microsteps') },
    });
    const long = serve('long', counting(125_000, { maxIterations: 130_000 })).get('a');
    await simulation.settle(long.ask(GO));
    expect(await simulation.settle(long.snapshot())).toMatchObject({ context: { n: 125_000 } });
  });
});
