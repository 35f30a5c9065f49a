/** The kind that wrote `rows.json`. The tables are those of format 2. */
import { assign, setup } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';
import { reply } from '../../../../src/machine.ts';

const machine = setup({
  types: {
    context: {} as { notes: string[] },
    events: {} as { type: 'note'; text: string } | { type: 'open' | 'close' },
  },
}).createMachine({
  context: { notes: [] },
  initial: 'shut',
  states: {
    shut: { meta: { defer: ['note'] }, on: { open: 'open', close: 'closed' } },
    open: {
      on: {
        note: {
          actions: [
            assign({ notes: ({ context, event }) => [...context.notes, event.text] }),
            reply(({ context }) => context.notes.length),
          ],
        },
      },
    },
    closed: { type: 'final' },
  },
});

export const deskKind = defineKind({ name: 'desks', machine });
