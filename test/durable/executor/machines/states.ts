/** Machines without other actors. */
import { assign, createMachine, raise, stateIn } from 'xstate';
import { count, type Entry, say } from '../effect-recorder.ts';

export const states: Readonly<Record<string, Entry>> = {
  'guards and actions': {
    events: ['UP', 'DOWN', 'UNKNOWN'],
    make: (w) =>
      createMachine({
        context: { n: 0 },
        on: {
          UP: { actions: [count('n'), say(w, 'up')] },
          DOWN: {
            guard: ({ context }) => context.n > 0,
            actions: [say(w, 'down'), assign({ n: ({ context }) => context.n - 1 })],
          },
        },
      }),
  },
  'entry, exit and reentry': {
    events: ['NEXT', 'AGAIN', 'SAME'],
    make: (w) =>
      createMachine({
        initial: 'one',
        entry: say(w, 'machine begins'),
        states: {
          one: { entry: say(w, 'one'), exit: say(w, 'one left'), on: { NEXT: 'two' } },
          two: {
            entry: say(w, 'two'),
            exit: say(w, 'two left'),
            on: { NEXT: 'one', AGAIN: { target: 'two', reenter: true }, SAME: 'two' },
          },
        },
      }),
  },
  'parallel states': {
    events: ['A', 'B', 'BOTH'],
    make: (w) =>
      createMachine({
        type: 'parallel',
        states: {
          left: {
            initial: 'off',
            states: {
              off: { on: { A: 'on', BOTH: 'on' } },
              on: { entry: say(w, 'left on'), after: { 50: 'off' }, on: { BOTH: 'off' } },
            },
          },
          right: {
            initial: 'off',
            states: {
              off: { on: { B: 'on', BOTH: 'on' } },
              on: {
                entry: say(w, 'right on'),
                exit: say(w, 'right off'),
                after: { 80: 'off' },
                on: { B: 'off' },
              },
            },
          },
        },
      }),
  },
  'parallel states that finish': {
    events: ['A', 'B'],
    make: (w) =>
      createMachine({
        initial: 'work',
        states: {
          work: {
            type: 'parallel',
            states: {
              a: { initial: 'x', states: { x: { on: { A: 'y' } }, y: { type: 'final' } } },
              b: { initial: 'x', states: { x: { on: { B: 'y' } }, y: { type: 'final' } } },
            },
            onDone: { target: 'rest', actions: say(w, 'both') },
          },
          rest: { after: { 40: 'work' } },
        },
      }),
  },
  'shallow and deep history': {
    events: ['NEXT', 'PAUSE', 'RESUME', 'DEEP'],
    make: (w) =>
      createMachine({
        initial: 'play',
        states: {
          play: {
            initial: 'one',
            states: {
              one: { on: { NEXT: 'two' }, entry: say(w, 'one') },
              two: {
                initial: 'x',
                on: { NEXT: 'one' },
                states: { x: { after: { 20: 'y' } }, y: { entry: say(w, 'y') } },
              },
              shallow: { type: 'history' },
              deep: { type: 'history', history: 'deep' },
            },
            on: { PAUSE: 'paused' },
          },
          paused: { on: { RESUME: 'play.shallow', DEEP: 'play.deep' } },
        },
      }),
  },
  always: {
    events: ['UP', 'DOWN'],
    make: (w) =>
      createMachine({
        initial: 'low',
        context: { n: 0 },
        on: {
          UP: { actions: count('n') },
          DOWN: { actions: assign({ n: ({ context }) => Math.max(0, context.n - 1) }) },
        },
        states: {
          low: {
            always: {
              guard: ({ context }) => context.n > 2,
              target: 'high',
              actions: say(w, 'rise'),
            },
          },
          high: {
            entry: say(w, 'high'),
            always: { guard: ({ context }) => context.n < 2, target: 'low' },
          },
        },
      }),
  },
  raise: {
    events: ['GO'],
    make: (w) =>
      createMachine({
        context: { n: 0 },
        initial: 'a',
        states: {
          a: {
            on: {
              GO: { actions: [raise({ type: 'ONE' }), say(w, 'go')] },
              ONE: {
                target: 'b',
                actions: [count('n'), raise(({ context }) => ({ type: 'TWO', n: context.n }))],
              },
            },
          },
          b: { entry: say(w, 'b'), on: { TWO: { actions: say(w, 'two') }, GO: 'a' } },
        },
      }),
  },
  'tags and stateIn': {
    events: ['A', 'B'],
    make: (w) =>
      createMachine({
        type: 'parallel',
        states: {
          x: {
            initial: 'one',
            states: { one: { tags: 'first', on: { A: 'two' } }, two: { on: { A: 'one' } } },
          },
          y: {
            initial: 'one',
            states: {
              one: {
                on: {
                  B: { guard: stateIn({ x: 'two' }), target: 'two', actions: say(w, 'both') },
                },
              },
              two: { after: { 45: 'one' } },
            },
          },
        },
      }),
  },
  input: {
    events: ['TICK'],
    input: { start: 5, step: 2 },
    make: (w) =>
      createMachine({
        context: ({ input }: { input: unknown }) => Object(input),
        entry: say(w, 'start'),
        on: {
          TICK: {
            actions: [
              assign({ start: ({ context }) => context.start + context.step }),
              say(w, 'tick'),
            ],
          },
        },
      }),
  },
  'final states and output': {
    events: ['NEXT', 'ABORT'],
    make: (w) =>
      createMachine({
        context: { n: 0 },
        initial: 'one',
        exit: say(w, 'machine ends'),
        states: {
          one: { on: { NEXT: { target: 'two', actions: count('n') } } },
          two: { after: { 60: 'three' }, on: { ABORT: 'end' }, exit: say(w, 'two left') },
          three: {
            initial: 'x',
            states: {
              x: { on: { NEXT: 'y' } },
              y: { type: 'final', entry: say(w, 'y') },
            },
            onDone: { target: 'end', actions: say(w, 'three done') },
          },
          end: { type: 'final', entry: say(w, 'end') },
        },
        output: ({ context }) => ({ n: context.n, isDone: true }),
      }),
  },
  wildcards: {
    events: ['door.open', 'door.close', 'light.on', 'OFF'],
    make: (w) =>
      createMachine({
        initial: 'a',
        states: {
          a: { on: { 'door.*': { target: 'b', actions: say(w, 'door') }, OFF: undefined } },
          b: { on: { '*': { target: 'a', actions: say(w, 'any') } } },
        },
      }),
  },
  'an event for itself': {
    events: ['GO'],
    make: (w) =>
      createMachine({
        context: { n: 0 },
        on: {
          GO: {
            actions: [say(w, 'go'), ({ self }) => self.send({ type: 'AGAIN' }), say(w, 'sent')],
          },
          AGAIN: { actions: [count('n'), say(w, 'again')] },
        },
      }),
  },
};
