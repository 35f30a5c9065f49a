import { expect, test } from 'vitest';
import { and, createMachine, fromPromise, not, setup } from 'xstate';
import { chartOf } from '../../src/inventory/chart.ts';

const machine = setup({
  actors: { charge: fromPromise(async () => 1) },
  guards: { isRich: () => true, isOpen: () => true },
  delays: { patience: 5_000 },
}).createMachine({
  ...{ id: 'order', initial: 'paying' },
  states: {
    paying: {
      invoke: [{ src: 'charge', onDone: 'ready', onError: 'failed' }],
      after: { patience: 'failed', 90000: 'failed' },
    },
    ready: {
      type: 'parallel',
      states: { box: { initial: 'open', states: { open: { type: 'final' } } }, bill: {} },
      on: {
        send: [
          { target: 'sent', guard: and(['isRich', not('isOpen')]) },
          { target: ['.box.open', '.bill'] },
        ],
        note: { actions: () => {} },
      },
      onDone: 'sent',
    },
    failed: { type: 'history', history: 'deep', target: 'paying' },
    sent: { type: 'final' },
  },
});

test('`chartOf` lists nested, parallel, history and final states, each after its parent', () => {
  const { id, states } = chartOf(machine);
  expect(id).toBe('order');
  expect(states.map(({ id: state, type, initial }) => [state, type, initial])).toEqual([
    ['order', 'compound', 'order.paying'],
    ['order.paying', 'atomic', null],
    ['order.ready', 'parallel', null],
    ['order.ready.box', 'compound', 'order.ready.box.open'],
    ['order.ready.box.open', 'final', null],
    ['order.ready.bill', 'atomic', null],
    ['order.failed', 'history', null],
    ['order.sent', 'final', null],
  ]);
  expect(states[1]).toMatchObject({ name: 'paying', parent: 'order', invokes: ['charge'] });
});

test('`chartOf` gives each transition a readable label, with its delay and guard', () => {
  const { edges, names } = chartOf(machine);
  const short = (text: string) => text.replace('order.', '');
  const shown = edges.map(({ from, to, label, delay, guard }) =>
    [short(from), to.map(short).join(' and '), label, delay, guard].join(' | '),
  );
  expect(shown).toEqual([
    'paying | ready | charge done |  | ',
    'paying | failed | charge failed |  | ',
    'paying | failed | after 1.5 min | 90000 | ',
    'paying | failed | after patience | patience | ',
    'ready | sent | send |  | isRich and not isOpen',
    'ready | ready.box.open and ready.bill | send |  | ',
    'ready |  | note |  | ',
    'ready | sent | done |  | ',
  ]);
  expect(names['xstate.after.patience.order.paying']).toBe('after patience');
});

test('`chartOf` gives equal machines the same hash, and different machines different hashes', () => {
  const small = (target: string) =>
    chartOf(createMachine({ id: 'm', initial: 'a', states: { a: { on: { go: target } }, b: {} } }));
  expect(small('b').hash).toBe(small('b').hash);
  expect(small('a').hash).not.toBe(small('b').hash);
  expect(JSON.parse(JSON.stringify(small('b')))).toEqual(small('b'));
});
