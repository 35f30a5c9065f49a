/** Machines with machines and reducers as children. */
import {
  assign,
  cancel,
  createMachine,
  forwardTo,
  fromCallback,
  fromTransition,
  type MachineContext,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { count, type Entry, say } from '../effect-recorder.ts';
import { grandchild } from './grandchild.ts';

export const actors: Readonly<Record<string, Entry>> = {
  grandchild,
  'an invoked machine': {
    events: ['START', 'PING', 'STOP'],
    make: (w) => {
      const child = createMachine({
        context: ({ input }) => ({ n: Object(input).from }),
        entry: say(w, 'child begins'),
        initial: 'wait',
        states: {
          wait: { on: { PING: { target: 'pong', actions: count('n') } }, after: { 300: 'end' } },
          pong: {
            entry: [say(w, 'pong'), sendParent(({ context }) => ({ type: 'PONG', n: context.n }))],
            after: { 20: 'wait' },
            always: { guard: ({ context }) => context.n > 12, target: 'end' },
          },
          end: { type: 'final', entry: say(w, 'child ends') },
        },
        output: ({ context }) => ({ total: context.n }),
      });
      return setup({ actors: { child } }).createMachine({
        context: { pongs: 0, total: null },
        initial: 'idle',
        states: {
          idle: { on: { START: 'run' } },
          run: {
            invoke: {
              src: 'child',
              id: 'kid',
              input: { from: 10 },
              onDone: {
                target: 'idle',
                actions: [
                  assign({ total: ({ event }) => Object(event.output).total }),
                  say(w, 'kid done'),
                ],
              },
            },
            on: {
              PING: { actions: [say(w, 'ping'), sendTo('kid', { type: 'PING' })] },
              PONG: { actions: [count('pongs'), say(w, 'got pong')] },
              STOP: 'idle',
            },
          },
        },
      });
    },
  },
  'fromTransition with onSnapshot': {
    events: ['ADD', 'READ'],
    make: (w) => {
      const sum = fromTransition(
        (state, event: { type: string; by?: number }) => ({ sum: state.sum + (event.by ?? 0) }),
        ({ input }: { input: number }) => ({ sum: input }),
      );
      return setup({ actors: { sum } }).createMachine({
        context: { seen: 0 },
        invoke: {
          src: 'sum',
          id: 'sum',
          input: 100,
          onSnapshot: {
            actions: [assign({ seen: ({ event }) => event.snapshot.context.sum }), say(w, 'sum')],
          },
        },
        on: {
          ADD: { actions: sendTo('sum', { type: 'ADD', by: 5 }) },
          READ: {
            actions: ({ self }) => {
              const { sum: child } = self.getSnapshot().children;
              w.log(`read ${child?.getSnapshot().context.sum}`);
            },
          },
        },
      });
    },
  },
  'a machine with onSnapshot': {
    events: ['FLIP'],
    make: (w) => {
      const coin = createMachine({
        initial: 'heads',
        states: { heads: { on: { FLIP: 'tails' } }, tails: { on: { FLIP: 'heads' } } },
      });
      return setup({ actors: { coin } }).createMachine({
        context: { side: '' },
        invoke: {
          src: 'coin',
          id: 'coin',
          onSnapshot: {
            actions: [assign({ side: ({ event }) => event.snapshot.value }), say(w, 'side')],
          },
        },
        on: { FLIP: { actions: forwardTo('coin') } },
      });
    },
  },
  'spawn in assign': {
    events: ['NEW', 'POKE', 'KILL'],
    make: (w) => {
      const item = createMachine({
        context: ({ input }) => ({ name: input, pokes: 0 }),
        entry: say(w, 'born'),
        on: { POKE: { actions: [count('pokes'), say(w, 'poked')] } },
        after: { 200: '.old' },
        initial: 'young',
        states: { young: {}, old: { entry: say(w, 'old') } },
      });
      return setup({ actors: { item } }).createMachine({
        context: { refs: [], n: 0 },
        on: {
          NEW: {
            actions: assign(({ context, spawn }) => ({
              n: context.n + 1,
              refs: [...context.refs, spawn('item', { id: `item${context.n}`, input: context.n })],
            })),
          },
          POKE: {
            guard: ({ context }) => context.refs.length > 0,
            actions: [
              sendTo(({ context }) => context.refs.at(-1), { type: 'POKE' }),
              say(w, 'poke'),
            ],
          },
          KILL: {
            guard: ({ context }) => context.refs.length > 0,
            actions: [
              stopChild(({ context }) => context.refs[0]),
              assign({ refs: ({ context }) => context.refs.slice(1) }),
            ],
          },
        },
      });
    },
  },
  'spawnChild without an id': {
    events: ['NEW', 'NOTHING'],
    make: (w) => {
      const mayfly = createMachine({
        entry: [say(w, 'born'), sendParent({ type: 'BORN' })],
        initial: 'lives',
        states: { lives: { after: { 30: 'dies' } }, dies: { entry: sendParent({ type: 'DIED' }) } },
      });
      return setup({ actors: { mayfly } }).createMachine({
        context: { born: 0, died: 0 },
        initial: 'empty',
        states: {
          empty: { on: { NEW: { target: 'full', actions: spawnChild('mayfly') } } },
          full: {},
        },
        on: {
          BORN: { actions: count('born') },
          DIED: { actions: [count('died'), say(w, 'died')] },
        },
      });
    },
  },
  systemId: {
    events: ['HIT'],
    make: (w) => {
      const player = createMachine({
        context: ({ input }) => Object(input),
        on: {
          BALL: {
            guard: ({ event }) => event.left > 0,
            actions: [
              say(w, 'hits'),
              sendTo(
                ({ context, system }) => system.get(context.other),
                ({ event }) => ({ type: 'BALL', left: event.left - 1 }),
                { delay: 15 },
              ),
            ],
          },
        },
      });
      return setup({ actors: { player } }).createMachine({
        invoke: [
          { src: 'player', id: 'ann', systemId: 'ann', input: { name: 'ann', other: 'bob' } },
          { src: 'player', id: 'bob', systemId: 'bob', input: { name: 'bob', other: 'ann' } },
        ],
        on: {
          HIT: {
            actions: sendTo(
              ({ system }) => system.get('ann'),
              () => ({ type: 'BALL', left: 4 }),
            ),
          },
        },
      });
    },
  },
  'a systemId that is used again': {
    events: ['USE', 'SWAP'],
    make: (w) => {
      const logger = fromCallback(({ receive, input }) => {
        w.log(`+logger ${input}`);
        receive((event) => w.log(`${input}: ${event.type}`));
        return () => w.log(`-logger ${input} off`);
      });
      return setup({ actors: { logger } }).createMachine({
        initial: 'a',
        on: { USE: { actions: sendTo(({ system }) => system.get('log'), { type: 'WRITE' }) } },
        states: {
          a: { invoke: { src: 'logger', systemId: 'log', input: 'one' }, on: { SWAP: 'b' } },
          b: { invoke: { src: 'logger', systemId: 'log', input: 'two' }, on: { SWAP: 'a' } },
        },
      });
    },
  },
  'delayed messages between actors': {
    events: ['GO', 'NO', 'DROP'],
    make: (w) => {
      const bell = createMachine({
        context: (): MachineContext => ({ rings: 0 }),
        on: {
          RING: {
            actions: [count('rings'), say(w, 'ring'), sendParent({ type: 'RANG' }, { delay: 10 })],
          },
        },
      });
      return setup({ actors: { bell } }).createMachine({
        context: { rang: 0 },
        initial: 'on',
        on: { RANG: { actions: [count('rang'), say(w, 'rang')] } },
        states: {
          on: {
            invoke: { src: 'bell', id: 'bell' },
            on: {
              GO: {
                actions: [
                  cancel('later'),
                  sendTo('bell', { type: 'RING' }, { delay: 50, id: 'later' }),
                ],
              },
              NO: { actions: cancel('later') },
              DROP: 'off',
            },
          },
          off: { on: { GO: 'on' } },
        },
      });
    },
  },
  'an action that throws': {
    events: ['OK', 'BAD'],
    make: (w) => {
      const child = createMachine({
        on: {
          BAD: {
            actions: [
              say(w, 'before'),
              () => {
                throw new Error('ouch');
              },
              say(w, 'never'),
            ],
          },
          OK: { actions: say(w, 'ok') },
        },
      });
      return setup({ actors: { child } }).createMachine({
        initial: 'run',
        states: {
          run: {
            invoke: {
              src: 'child',
              id: 'c',
              onError: {
                target: 'rest',
                actions: ({ event }) => w.log(`caught ${Object(event.error).message}`),
              },
            },
            on: { '*': { actions: forwardTo('c') } },
          },
          rest: { after: { 20: 'run' } },
        },
      });
    },
  },
  'a guard that throws': {
    events: ['OK', 'BAD'],
    make: (w) => {
      const child = createMachine({
        on: {
          BAD: {
            guard: () => {
              throw new Error('ouch');
            },
            actions: say(w, 'never'),
          },
          OK: { actions: say(w, 'ok') },
        },
      });
      return setup({ actors: { child } }).createMachine({
        initial: 'run',
        states: {
          run: {
            invoke: {
              src: 'child',
              id: 'c',
              onError: { target: 'rest', actions: say(w, 'caught') },
            },
            on: { '*': { actions: forwardTo('c') } },
          },
          rest: { after: { 20: 'run' } },
        },
      });
    },
  },
};
