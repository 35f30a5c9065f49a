/** A node warns of the mistakes that XState ignores, and the machine still behaves as in XState. */
import { describe, expect, test } from 'vitest';
import { type AnyStateMachine, and, createMachine, enqueueActions, not, raise } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';
import { KindNode } from '../../entities/kind-node.ts';

/** Sends `go` to two orders, whose machine has this transition for it. */
async function run(go: object, implementations: object = {}) {
  const machine: AnyStateMachine = createMachine(
    { initial: 'open', states: { open: { on: { go, expire: 'expired' } }, expired: {}, paid: {} } },
    { delays: { window: 900_000 }, ...implementations },
  );
  const kind = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([kind]);
  for (const key of ['a', 'b']) {
    await site.create(kind, key);
    await site.ask(kind, key, 'go');
  }
  return { machine, troubles: site.troubles, state: (await site.snapshot(kind, 'b')).value };
}

describe('a delay inside enqueueActions', () => {
  const expire = { type: 'expire' };
  const raising = (delay?: string) =>
    enqueueActions(({ enqueue }) => enqueue(raise(expire, { delay } as never)));
  const nested = enqueueActions(({ enqueue }) => enqueue(raising('windwo')));
  const sending = enqueueActions(({ enqueue, self }) =>
    enqueue.sendTo(self, expire, { delay: 'windwo' } as never),
  );

  test.each([
    ['an inline action', raising('windwo'), {}],
    ['a named action', 'plan', { actions: { plan: raising('windwo') } }],
    ['a nested action', nested, {}],
    ['a sendTo', sending, {}],
  ])('is reported once if %s misspells it, and fires at once', async (_, actions, provided) => {
    const { troubles, state } = await run({ actions }, provided);
    expect(state).toBe('expired');
    expect(troubles).toEqual([
      expect.stringContaining(
        `An enqueueActions of 'orders' uses the delay "windwo", which is not`,
      ),
    ]);
  });

  test.each([
    ['window', 'open'],
    [undefined, 'expired'],
  ])('is not reported if it is %s', async (delay, expected) => {
    const { troubles, state } = await run({ actions: raising(delay) });
    expect([state, troubles]).toEqual([expected, []]);
  });
});

describe('a guard that returns a promise', () => {
  const hasPaid = () => Promise.resolve(false) as never;

  test.each([
    ['named', 'hasPaid', "The guard 'hasPaid' of 'orders'", 'paid'],
    ['named with parameters', { type: 'hasPaid', params: 1 }, "The guard 'hasPaid' of", 'paid'],
    ['inline', hasPaid, "A guard in state 'orders.open'", 'paid'],
    ['an operand', not(and([hasPaid])), "A guard in state 'orders.open'", 'open'],
  ])('is reported once if it is %s, and counts as true', async (_, guard, subject, expected) => {
    const { troubles, state } = await run({ guard, target: 'paid' }, { guards: { hasPaid } });
    expect(state).toBe(expected);
    expect(troubles).toEqual([expect.stringMatching(`${subject}.* returns a promise`)]);
  });

  test('is not reported again if it is an async function', async () => {
    const { troubles } = await run({ guard: async () => false, target: 'paid' });
    expect(troubles).toEqual([expect.stringContaining('is async, and its promise always counts')]);
  });

  test('is not confused with a guard that returns another object', async () => {
    const { troubles, state } = await run({ guard: () => ({ id: 7 }), target: 'paid' });
    expect([state, troubles]).toEqual(['paid', []]);
  });
});

test('the guards and actions that are wrapped to detect mistakes are restored after a transition, even if it threw', async () => {
  const fails = () => {
    throw new Error('no card');
  };
  const action = enqueueActions(() => {});
  const resolve = Reflect.get(action, 'resolve');
  const { machine } = await run({ guard: 'fails', actions: action }, { guards: { fails } });
  expect(machine.implementations.guards.fails).toBe(fails);
  expect(Reflect.get(action, 'resolve')).toBe(resolve);
});
