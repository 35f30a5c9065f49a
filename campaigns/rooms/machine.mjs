// The machine of both campaigns: a log of numbers, and a delay that repeats.
import { assign, createMachine, fromCallback } from 'xstate';
import { reply } from '../../dist/index.js';
import { timeNow } from '../../harness/fleet.mjs';

export const SHARDS = 256;
export const TICK_MS = 700;

/** The parent process keeps these reports, so they outlast a lost state. */
const tell = (type, fields) => process.send({ type, at: timeNow(), ...fields });

export const machine = createMachine({
  context: ({ input }) => ({ key: input.key, log: [], round: 0 }),
  invoke: {
    src: fromCallback(() => {
      tell('started');
      return () => tell('stopped');
    }),
  },
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        [TICK_MS]: {
          target: 'waiting',
          reenter: true,
          actions: [
            assign({ round: ({ context }) => context.round + 1 }),
            ({ context: { key, round } }) => tell('tick', { key, round }),
          ],
        },
      },
    },
  },
  on: {
    append: {
      actions: [
        assign({ log: ({ context, event }) => [...context.log, event.number] }),
        reply(() => process.pid),
      ],
    },
    read: { actions: reply(({ context }) => ({ log: context.log, pid: process.pid })) },
  },
});
