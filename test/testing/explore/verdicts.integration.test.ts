import { describe, expect, test } from 'vitest';
import { createMachine, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { askEntity, entity, isDefiniteFailure } from '../../../src/machine.ts';
import { explore, type Play } from '../../../src/testing/index.ts';
import { call, order, pays, type World } from './verdicts.fixtures.ts';

test('a message that arrives just before an unrelated deadline is processed', async () => {
  const paid = {
    entry: sendTo(entity('parcels', 'p'), { type: 'ship' }),
    after: { 360000: 'old' },
  };
  const orders = defineKind({
    name: 'orders',
    machine: createMachine({
      initial: 'open',
      states: { open: { on: { pay: 'paid' } }, paid, old: {} },
    }),
  });
  const parcels = defineKind({
    name: 'parcels',
    machine: createMachine({
      initial: 'waiting',
      states: { waiting: { on: { ship: 'shipped' } }, shipped: {} },
    }),
  });
  const result = explore(
    {
      kinds: [orders, parcels],
      start: async ({ of, will }) => {
        await Promise.all([of(parcels).create('p'), of(orders).create('o')]);
        will('Ann pays', () => of(orders).get('o').ask({ type: 'pay' }));
      },
      atEnd: { shipped: ({ state }) => state(parcels, 'p')?.value === 'shipped' },
    },
    { prune: false, only: ['ship from orders/o to parcels/p is delayed'] },
  );
  expect(await result).toMatchObject({ runs: 5, unreached: [] });
});

describe('a `will` action whose event is refused in the run without faults', () => {
  test('is tried later without using up a fault, so a bug that needs one fault is still found', async () => {
    const customer = (play: Play<World>) => play.will('Ann pays', pays(play));
    const error = await order(customer).catch((reason) => reason);
    expect(error.only).toEqual(['charge: it takes effect, but the response is lost']);
    expect(error.trace).toContain('  Ann pays: it is tried later');
    const { replay, message } = error;
    await expect(order(customer, { replay })).rejects.toMatchObject({ message });
  });
});

describe('the choices that `may` and `maybe` make', () => {
  const customer = (play: Play<World>) => play.may('Ann pays', pays(play));

  test('count toward `faults` if the option `choices` is not set', async () => {
    expect(await order(customer)).toMatchObject({ unreached: ['orders.cancelled'] });
  });

  test('do not use up `faults` if `choices` is set, and are marked with "?" in the trace', async () => {
    await expect(order(customer, { choices: 1 })).rejects.toMatchObject({
      trace: expect.arrayContaining(['? Ann pays']),
      only: ['Ann pays', 'charge: it takes effect, but the response is lost'],
    });
  });

  test('are still tried from a state that another run has already reached with its choices used up', async () => {
    // Both a choice and a fault lead to the state `failed`. Only after the fault is a choice left
    // for the complaint.
    const machine = setup({ actors: { call } }).createMachine({
      initial: 'calling',
      states: {
        calling: { invoke: { src: 'call', onDone: 'good', onError: 'failed' } },
        failed: { on: { complain: 'bad' } },
        good: {},
        bad: {},
      },
    });
    const kind = defineKind({ name: 'k', machine });
    const search = explore(
      {
        kinds: [kind],
        steps: {
          call: (_, { maybe }) => (maybe('no') ? Promise.reject(new Error()) : undefined),
        },
        start: async ({ of, may }) => {
          await of(kind).create('a');
          may('Ann complains', () => of(kind).get('a').ask({ type: 'complain' }));
        },
        always: { good: ({ state }) => state(kind, 'a')?.value !== 'bad' },
      },
      { faults: 1, choices: 1 },
    );
    await expect(search).rejects.toMatchObject({ only: ['call: it fails', 'Ann complains'] });
  });
});

test('the result of `explore` lists halts, dead letters and unreached transitions', async () => {
  const shows = defineKind({ name: 'shows', machine: createMachine({ on: { noop: {} } }) });
  const machine = setup({ actors: { call, hold: askEntity('shows', 'hold') } }).createMachine({
    initial: 'holding',
    states: {
      holding: { invoke: { src: 'hold', input: { key: 's', payload: {} }, onError: 'calling' } },
      calling: {
        invoke: {
          src: 'call',
          onDone: 'done',
          onError: { guard: isDefiniteFailure, target: 'done' },
        },
      },
      done: { entry: sendTo(entity('shows', 's'), { type: 'sell' }), on: { undo: 'holding' } },
    },
  });
  const kind = defineKind({ name: 'k', machine });
  const result = await explore({
    kinds: [kind, shows],
    steps: { call: () => {} },
    start: async ({ of }) => [await of(shows).create('s'), await of(kind).create('a')],
  });
  expect(result).toMatchObject({
    unreached: [],
    unreachedTransitions: [
      'k.calling: onError [isDefiniteFailure] -> done',
      'k.done: undo -> holding',
    ],
    halts: ['k/a in calling: no response'],
    // The refusal of `hold` is not listed, since it reaches `onError`.
    deadLetters: ['shows/s: sell (no_transition)'],
  });
  expect(machine.root.states.done?.transitions.get('undo')?.[0]?.actions).toEqual([]);
});
