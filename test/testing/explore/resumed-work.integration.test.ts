/** After a restart, a message races with the work that its receiver resumes. */
import { describe, expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { entity, step } from '../../../src/machine.ts';
import { explore, type Scenario } from '../../../src/testing/index.ts';
import { outcomeOn } from './engines.ts';

const CRASH = 'the process crashes after a write of parcels/p';

/** A parcel tells its order that it is being sent, and the order at once tells it to stop. */
const parcels = defineKind({
  name: 'parcels',
  machine: createMachine(
    {
      initial: 'packed',
      states: {
        packed: { on: { send: 'sending' } },
        sending: {
          entry: sendTo(entity('orders', 'o'), { type: 'sending' }),
          invoke: { src: 'ship' },
          on: { stop: 'stopped' },
        },
        stopped: {},
      },
    },
    { actors: { ship: step(async () => {}) } },
  ),
});
const orders = defineKind({
  name: 'orders',
  machine: createMachine({
    on: { sending: { actions: sendTo(entity('parcels', 'p'), { type: 'stop' }) } },
  }),
});

/** The crash comes before the step starts, so the world tells whether the step was resumed. */
function scenarioOf(kinds: Scenario['kinds']): Scenario {
  const scenario: Scenario<typeof parcels | typeof orders, { isShipped: boolean }> = {
    kinds: kinds as never,
    world: () => ({ isShipped: false }),
    steps: {
      ship: (_: unknown, { world }: { world: { isShipped: boolean } }) => {
        world.isShipped = true;
      },
    } as never,
    start: async ({ of, will }) => {
      await of(orders).create('o');
      await of(parcels).create('p');
      will('Ann sends', () => of(parcels).get('p').post({ type: 'send' }));
    },
  };
  return scenario as never;
}

describe.each([
  ['before', [parcels, orders]],
  ['after', [orders, parcels]],
])('after a crash, with the receiver’s kind listed %s the sender’s,', (_, kinds) => {
  test.for(['quick', 'full'] as const)(
    'the %s engine tries a message both before and after the receiver’s step resumes',
    async (engine) => {
      const outcome = await outcomeOn(engine, scenarioOf(kinds), [], { only: [CRASH] });
      expect(outcome).toMatchObject({
        fallback: engine === 'quick' ? null : 'the scenario uses started()',
        verdict: { endings: ['[ { isShipped: false }, [] ]', '[ { isShipped: true }, [] ]'] },
      });
    },
  );
});

test('a trace says in which order the entities resumed after a crash, and its `replay` token reproduces that order', async () => {
  const scenario: Scenario = {
    ...scenarioOf([parcels, orders]),
    atEnd: { shipped: ({ world }) => (world as { isShipped: boolean }).isShipped },
  };
  const error = await explore(scenario).catch((reason) => reason);
  expect(error.only).toEqual([CRASH]);
  expect(error.trace.slice(-5)).toEqual([
    `! ${CRASH}`,
    '    parcels/p resumes after the other entities',
    '    orders/o: sending',
    '    orders/o sends stop to parcels/p',
    '    parcels/p: stop -> stopped',
  ]);
  await expect(explore(scenario, { replay: error.replay })).rejects.toMatchObject({
    trace: error.trace,
  });
});
