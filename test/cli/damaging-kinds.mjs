/** A module of a user, whose migrations have mistakes. */
import { defineKind } from 'chartmesh/durable';
import { createMachine, fromPromise } from 'xstate';

const kindOf = (name, shipping, migration = {}) => {
  const config = { initial: 'shipping', states: { shipping, shipped: {} } };
  const machine = createMachine(config, { actors: { ship: fromPromise(async () => {}) } });
  return defineKind({
    name,
    machine,
    version: 2,
    migrate: { 1: { states: { open: 'shipping' }, ...migration } },
  });
};
const invoke = { id: 'ship', src: 'ship', onDone: 'shipped' };

export const kinds = [
  kindOf('misspelt', {}, { context: (old) => ({ to: old.cty }) }),
  kindOf('invalid', {}, { context: (old) => ({ cents: old.euros * 100 }) }),
  kindOf('stranded', { invoke }),
  kindOf('movable', { invoke, on: { skip: 'shipped' } }),
  defineKind({
    name: 'indexed',
    machine: createMachine({
      initial: 'open',
      states: { open: { after: { 1000: 'late' } }, late: {} },
    }),
    index: { city: ({ context }) => context.city },
  }),
];
