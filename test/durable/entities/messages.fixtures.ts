import { assign, sendTo, setup } from 'xstate';
import type { EntityRef } from '../../../src/durable/index.ts';

interface Note {
  readonly type: 'note' | 'bad';
  readonly number: number;
}

export interface Reader {
  readonly isJammed: () => boolean;
}

/** Each `go` sends the next number. */
export const writerMachine = (to: () => EntityRef, { isJammed }: Reader) =>
  setup({
    types: {} as {
      context: { readonly sent: number };
      events: { readonly type: 'go' | 'fail' | 'trip' };
    },
    actions: {
      jam: () => {
        if (isJammed()) throw new Error('jammed');
      },
      count: assign({ sent: ({ context }) => context.sent + 1 }),
      send: sendTo(to, ({ context, event }) => ({
        ...{ type: event.type === 'fail' ? 'bad' : 'note', number: context.sent },
      })),
    },
  }).createMachine({
    context: { sent: 0 },
    on: {
      go: { actions: ['count', 'send'] },
      fail: { actions: 'send' },
      trip: { actions: ['count', 'send', 'jam'] },
    },
  });

export const readerMachine = ({ isJammed }: Reader) =>
  setup({
    types: {} as {
      context: { readonly numbers: readonly number[] };
      events: Note | { readonly type: 'jam' };
    },
    actions: {
      jam: () => {
        if (isJammed()) throw new Error('jammed');
      },
    },
  }).createMachine({
    context: { numbers: [] },
    on: {
      jam: { actions: 'jam' },
      bad: {
        actions: assign(() => {
          throw new Error('illegible');
        }),
      },
      note: {
        actions: assign({
          numbers: ({ context, event }) => [...context.numbers, event.number].slice(-20),
        }),
      },
    },
  });
