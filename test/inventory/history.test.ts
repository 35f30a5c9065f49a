import { expect, test } from 'vitest';
import { createMachine, type StateValue } from 'xstate';
import { chartOf } from '../../src/inventory/chart.ts';
import { edgesAtStart, storedStepOf } from '../../src/inventory/history.ts';
import { Inventory } from '../../src/inventory/inventory.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

const guard = () => true;
const order = createMachine({
  id: 'o',
  initial: 'open',
  on: { cancel: '.over' },
  states: {
    open: {
      on: {
        pay: [{ guard, target: 'checking' }, { target: 'paid' }],
        'note.*': { actions: () => {} },
      },
    },
    checking: { always: [{ guard, target: 'held' }, { target: 'paid' }] },
    held: {},
    paid: {},
    over: {},
  },
});
const machine = new Inventory(new TestClock()).machineOf('entity:orders', order);

test.each<[string, StateValue | null, StateValue, readonly string[]]>([
  ['pay', 'open', 'paid', ['o.open o.paid']],
  ['pay', 'open', 'held', ['o.open o.checking', 'o.checking o.held']],
  ['cancel', 'paid', 'over', ['o o.over']],
  ['note.added', 'open', 'open', ['o.open ']],
  ['note', 'open', 'open', ['o.open ']],
  ['xstate.init', null, 'open', []],
  ['pay', 'of another version', { gone: 'too' }, []],
])('%s from %j to %j has taken %j', (event, from, to, taken) => {
  const { edges } = storedStepOf(machine, { at: 1, by: null, event, from, to });
  const ends = edges.map((place) => machine?.chart.edges[place]);
  expect(ends.map((edge) => `${edge?.from} ${edge?.to}`)).toEqual(taken);
});

test.each([
  [['c.new', 'c.new.review'], ['c.new.triage c.new.review']],
  [['c.paying'], ['c.new.triage c.paying']],
  [['c.new', 'c.new.triage'], []],
])('a new instance in %j has taken %j', (after, taken) => {
  const triage = {
    always: [
      { guard, target: '#c.paying' },
      { guard, target: 'review' },
    ],
  };
  const states = { new: { initial: 'triage', states: { triage, review: {} } }, paying: {} };
  const chart = chartOf(createMachine({ id: 'c', initial: 'new', states }));
  const ends = edgesAtStart(chart, after).map((place) => chart.edges[place]);
  expect(ends.map((edge) => `${edge?.from} ${edge?.to}`)).toEqual(taken);
});
