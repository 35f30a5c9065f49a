import { assign, setup } from 'xstate';
import { defineKind } from '../../src/durable/index.ts';

const board = setup({
  types: {
    context: {} as Record<string, unknown>,
    events: {} as { type: 'sign'; by?: string },
  },
}).createMachine({
  context: {},
  on: { sign: { actions: assign(({ event }) => ({ [`${event.by}`]: true })) } },
});
export const boardKind = defineKind({ name: 'boards', machine: board, input: () => undefined });
export const open = { read: () => true, view: () => ({}), events: { sign: null } };
