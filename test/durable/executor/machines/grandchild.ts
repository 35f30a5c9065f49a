import { assign, createMachine, fromPromise, sendParent, sendTo, setup } from 'xstate';
import { count, type Entry, say } from '../effect-recorder.ts';

/** A promise three levels deep. */
export const grandchild: Entry = {
  events: ['START', 'TICK', 'STOP'],
  hasJobs: true,
  make: (w) => {
    const leaf = createMachine({
      initial: 'work',
      states: {
        work: {
          entry: say(w, 'leaf'),
          invoke: {
            src: fromPromise(({ signal, self }) => w.job('leaf job', signal, self)),
            onDone: 'good',
            onError: 'bad',
          },
        },
        good: { type: 'final' },
        bad: { after: { 30: 'work' } },
      },
      output: 'leaf!',
    });
    const middle = setup({ actors: { leaf } }).createMachine({
      context: { ticks: 0 },
      on: { TICK: { actions: [count('ticks'), sendParent({ type: 'TOCK' })] } },
      initial: 'run',
      states: {
        run: { invoke: { src: 'leaf', onDone: { target: 'end', actions: say(w, 'middle') } } },
        end: { type: 'final' },
      },
      output: ({ context }) => context.ticks,
    });
    return setup({ actors: { middle } }).createMachine({
      context: { tocks: 0, got: null },
      initial: 'off',
      states: {
        off: { on: { START: 'on' } },
        on: {
          invoke: {
            src: 'middle',
            id: 'middle',
            onDone: {
              target: 'off',
              actions: [assign({ got: ({ event }) => event.output }), say(w, 'top')],
            },
          },
          on: {
            STOP: 'off',
            TICK: { actions: sendTo('middle', { type: 'TICK' }) },
            TOCK: { actions: [count('tocks'), say(w, 'tock')] },
          },
        },
      },
    });
  },
};
