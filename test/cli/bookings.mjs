/** A module of a user, for `chartmesh check`. Its kinds once had the states `new` and `old`. */

import { defineKind } from 'chartmesh/durable';
import { createMachine } from 'xstate';

const machine = createMachine({
  context: { guests: 1 },
  initial: 'open',
  states: { open: { after: { 60000: 'closed' } }, closed: {} },
});

export const rooms = defineKind({
  name: 'rooms',
  machine,
  version: 2,
  migrate: { 1: { states: { new: 'open' } } },
});
export const tables = defineKind({ name: 'tables', machine });
