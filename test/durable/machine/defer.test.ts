import { expect, test } from 'vitest';
import { createMachine, type MachineContext } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { withDeferred } from '../../../src/machine.ts';
import { log, logAfter } from './defer.fixtures.ts';

const machine = createMachine({
  context: { log: [] } as MachineContext,
  initial: 'busy',
  on: { note: { actions: log } },
  states: {
    busy: {
      meta: { defer: ['note'] },
      on: { go: 'free', note: { guard: 'isUrgent', actions: log } },
    },
    free: {},
  },
}).provide({ guards: { isUrgent: () => false } });

test('with `withDeferred`, deferred events wait until the state is left, and then run in order', () => {
  const notes = [1, 2].map((n) => ({ type: 'note', n }));
  expect(logAfter(withDeferred(machine), ...notes)).toEqual([]);
  expect(logAfter(withDeferred(machine), ...notes, { type: 'go' })).toEqual([1, 2]);
});

test('with `withDeferred`, an enabled transition of the deferring state takes the event immediately, also after `provide`', () => {
  const urgent = withDeferred(machine).provide({
    guards: { isUrgent: ({ event }) => event.n === 2 },
  });
  const events = [{ type: 'note', n: 1 }, { type: 'note', n: 2 }, { type: 'go' }];
  expect(logAfter(urgent, ...events)).toEqual([2, 1]);
});

test('`withDeferred` keeps at most 100 deferred events', () => {
  const notes = Array.from({ length: 101 }, (_, n) => ({ type: 'note', n }));
  expect(logAfter(withDeferred(machine), ...notes, { type: 'go' })).toHaveLength(100);
});

test('`defineKind` refuses a machine that is wrapped in `withDeferred`', () => {
  expect(() => defineKind({ name: 'k', machine: withDeferred(machine) })).toThrow(
    'pass the machine itself',
  );
});
