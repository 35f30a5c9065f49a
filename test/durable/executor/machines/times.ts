/** Machines with delays, and with actions of XState itself. */
import { cancel, createMachine, emit, enqueueActions, log, raise, setup } from 'xstate';
import { count, type Entry, say } from '../effect-recorder.ts';

export const times: Readonly<Record<string, Entry>> = {
  after: {
    events: ['PUSH'],
    make: (w) =>
      createMachine({
        initial: 'green',
        states: {
          green: {
            entry: say(w, 'green'),
            exit: say(w, 'green off'),
            after: { 100: 'yellow' },
            on: { PUSH: 'yellow' },
          },
          yellow: { after: { 30: { target: 'red', actions: say(w, 'to red') } } },
          red: { after: { 70: 'green' }, on: { PUSH: { target: 'red', reenter: true } } },
        },
      }),
  },
  'named delays': {
    events: ['GO', 'BACK', 'INNER'],
    make: (w) =>
      setup({
        delays: {
          timeout: 250,
          short: 40,
          growing: ({ context }) => 60 + 10 * context.laps,
        },
      }).createMachine({
        initial: 'idle',
        context: { laps: 0 },
        states: {
          idle: { on: { GO: 'busy' } },
          busy: {
            initial: 'a',
            after: { timeout: { target: 'idle', actions: say(w, 'timeout') } },
            on: { BACK: 'idle' },
            exit: say(w, 'busy left'),
            states: {
              a: { after: { short: 'b' }, on: { INNER: 'b' }, exit: say(w, 'a left') },
              b: {
                entry: count('laps'),
                after: {
                  growing: [
                    { guard: ({ context }) => context.laps > 3, target: 'c' },
                    { target: 'a' },
                  ],
                },
              },
              c: { entry: say(w, 'c') },
            },
          },
        },
      }),
  },
  'delayed raise and cancel': {
    events: ['ARM', 'DISARM', 'SLOW'],
    make: (w) =>
      setup({
        delays: { long: ({ context }) => 100 + context.booms * 10 },
      }).createMachine({
        context: { booms: 0 },
        on: {
          ARM: { actions: [cancel('boom'), raise({ type: 'BOOM' }, { id: 'boom', delay: 90 })] },
          DISARM: { actions: [cancel('boom'), say(w, 'disarm')] },
          SLOW: {
            actions: raise(({ context }) => ({ type: 'LATE', had: context.booms }), {
              delay: 'long',
            }),
          },
          BOOM: { actions: [count('booms'), say(w, 'boom')] },
          LATE: { actions: say(w, 'late') },
        },
      }),
  },
  'delays that are due at once': {
    events: ['GO'],
    make: (w) =>
      createMachine({
        on: {
          GO: {
            actions: [
              raise({ type: 'ONE' }, { delay: 20 }),
              raise({ type: 'TWO' }, { delay: 20 }),
              raise({ type: 'ZERO' }, { delay: 0 }),
            ],
          },
          ONE: { actions: say(w, 'one') },
          TWO: { actions: say(w, 'two') },
          ZERO: { actions: say(w, 'zero') },
        },
      }),
  },
  'emit and log': {
    events: ['GO', 'SKIP'],
    make: (w) =>
      createMachine({
        context: { n: 0 },
        initial: 'a',
        entry: ({ self }) => self.on('*', (event) => w.log(`-emitted ${JSON.stringify(event)}`)),
        states: {
          a: {
            on: {
              GO: {
                target: 'b',
                actions: [
                  count('n'),
                  emit(({ context }) => ({ type: 'moved', n: context.n })),
                  say(w, 'after emit'),
                ],
              },
            },
          },
          b: {
            entry: [emit({ type: 'entered' }), log('in b'), log(({ context }) => context.n, 'n')],
            on: { GO: 'a', SKIP: { actions: emit({ type: 'skipped' }) } },
          },
        },
      }),
    beginsAnew: true,
  },
  enqueueActions: {
    events: ['GO', 'ODD'],
    make: (w) =>
      setup({
        actions: {
          note: ({ event }, params: { text: string }) => w.log(`note ${params.text} ${event.type}`),
        },
      }).createMachine({
        context: { n: 0 },
        on: {
          GO: {
            actions: enqueueActions(({ enqueue, check, context }) => {
              enqueue.assign({ n: context.n + 1 });
              enqueue({ type: 'note', params: { text: `n${context.n}` } });
              if (check(({ context: now }) => now.n % 2 === 1)) enqueue.raise({ type: 'ODD' });
              enqueue(() => w.log('-closure'));
              enqueue.raise({ type: 'LATER' }, { delay: 25 });
            }),
          },
          ODD: {
            actions: { type: 'note', params: ({ context }) => ({ text: `odd ${context.n}` }) },
          },
          LATER: { actions: say(w, 'later') },
        },
      }),
  },
};
