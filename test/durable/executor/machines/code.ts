/** Machines with promises, callbacks and observables. */
import { BehaviorSubject } from 'rxjs';
import {
  assign,
  createMachine,
  forwardTo,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { count, type EffectRecorder, type Entry, say } from '../effect-recorder.ts';

const job = (w: EffectRecorder, label: string) =>
  fromPromise(({ signal, self }) => w.job(label, signal, self));

export const code: Readonly<Record<string, Entry>> = {
  promise: {
    events: ['LOAD', 'STOP'],
    hasJobs: true,
    make: (w) =>
      setup({
        actors: {
          load: fromPromise(({ input, signal, self }: { input: number } & Running) =>
            w.job(`load ${input}`, signal, self),
          ),
        },
      }).createMachine({
        context: { n: 0, got: null },
        initial: 'idle',
        states: {
          idle: { on: { LOAD: { target: 'loading', actions: count('n') } } },
          loading: {
            entry: say(w, 'loading'),
            on: { STOP: 'idle', LOAD: { target: 'loading', reenter: true, actions: count('n') } },
            invoke: {
              src: 'load',
              id: 'load',
              input: ({ context }) => context.n,
              onDone: {
                target: 'idle',
                actions: [assign({ got: ({ event }) => event.output }), say(w, 'done')],
              },
              onError: { target: 'failed', actions: say(w, 'error') },
            },
          },
          failed: { after: { 50: 'loading' } },
        },
      }),
  },
  'inline promises': {
    events: ['LOAD', 'STOP'],
    hasJobs: true,
    make: (w) =>
      createMachine({
        initial: 'idle',
        states: {
          idle: { on: { LOAD: 'loading' } },
          loading: {
            on: { STOP: 'idle' },
            invoke: [
              {
                src: job(w, 'first'),
                onDone: { actions: say(w, 'first done') },
                onError: 'idle',
              },
              {
                src: job(w, 'second'),
                onDone: { target: 'idle', actions: say(w, 'second done') },
                onError: 'idle',
              },
            ],
          },
        },
      }),
  },
  callback: {
    events: ['ON', 'OFF', 'TALK'],
    make: (w) =>
      setup({
        actors: {
          radio: fromCallback(({ input, sendBack, receive }) => {
            w.log(`+radio on ${input}`);
            receive((event) => {
              w.log(`radio hears ${event.type}`);
              sendBack({ type: 'ECHO' });
            });
            return () => w.log('-radio off');
          }),
        },
      }).createMachine({
        context: { heard: 0 },
        initial: 'off',
        states: {
          off: { on: { ON: 'on' } },
          on: {
            invoke: { src: 'radio', id: 'radio', input: 5 },
            exit: say(w, 'bye'),
            on: {
              OFF: 'off',
              TALK: { actions: [sendTo('radio', { type: 'SAY' }), say(w, 'talk')] },
              ECHO: { actions: [count('heard'), say(w, 'echo')] },
            },
          },
        },
      }),
  },
  observable: {
    events: ['ON', 'OFF'],
    sources: 'values',
    make: (w) =>
      setup({ actors: { feed: fromObservable(() => w.source('feed')) } }).createMachine({
        context: { last: 0 },
        initial: 'off',
        states: {
          off: { on: { ON: 'on' } },
          on: {
            on: { OFF: 'off' },
            invoke: {
              src: 'feed',
              id: 'feed',
              onSnapshot: {
                actions: [
                  assign({ last: ({ event }) => event.snapshot.context ?? -1 }),
                  say(w, 'fed'),
                ],
              },
            },
          },
        },
      }),
  },
  'event observable': {
    events: ['ON', 'OFF'],
    sources: 'PING',
    make: (w) =>
      setup({ actors: { feed: fromEventObservable(() => w.source('events')) } }).createMachine({
        context: { pings: 0 },
        initial: 'off',
        states: {
          off: { on: { ON: 'on', PING: { actions: say(w, 'ping while off') } } },
          on: {
            on: { OFF: 'off', PING: { actions: [count('pings'), say(w, 'ping')] } },
            invoke: { src: 'feed' },
          },
        },
      }),
  },
  'an observable with a value at once': {
    events: ['ON', 'OFF'],
    beginsAnew: true,
    make: (w) =>
      setup({ actors: { feed: fromObservable(() => new BehaviorSubject(7)) } }).createMachine({
        initial: 'off',
        context: { last: 0 },
        states: {
          off: { on: { ON: 'on' } },
          on: {
            on: { OFF: 'off' },
            invoke: {
              src: 'feed',
              onSnapshot: {
                actions: [
                  assign({ last: ({ event }) => event.snapshot.context ?? 0 }),
                  say(w, 'value'),
                ],
              },
            },
          },
        },
      }),
  },
  'spawnChild, forwardTo and stopChild': {
    events: ['GO', 'HALT', 'SEND'],
    hasJobs: true,
    make: (w) =>
      setup({
        actors: {
          work: job(w, 'work'),
          ear: fromCallback(({ receive }) => {
            w.log('+ear opens');
            receive((event) => w.log(`ear hears ${event.type}`));
            return () => w.log('-ear closes');
          }),
        },
      }).createMachine({
        initial: 'a',
        on: {
          'xstate.done.actor.w': { actions: say(w, 'work done') },
          'xstate.error.actor.w': { actions: say(w, 'work failed') },
        },
        states: {
          a: {
            on: {
              GO: {
                target: 'b',
                actions: [spawnChild('work', { id: 'w' }), spawnChild('ear', { id: 'ear' })],
              },
            },
          },
          b: {
            on: {
              SEND: { actions: forwardTo('ear') },
              HALT: {
                target: 'a',
                actions: [stopChild('w'), say(w, 'halt'), stopChild('ear')],
              },
            },
          },
        },
      }),
  },
  'callbacks without names': {
    events: ['NEW', 'ALL'],
    make: (w) =>
      setup({
        actors: {
          ear: fromCallback(({ receive, input }) => {
            receive(() => w.log(`ear ${input} hears`));
            return () => w.log(`-ear ${input} off`);
          }),
        },
      }).createMachine({
        context: { ears: [] },
        on: {
          NEW: {
            actions: assign({
              ears: ({ context, spawn }) => [
                ...context.ears,
                spawn('ear', { input: context.ears.length }),
              ],
            }),
          },
          ALL: {
            actions: [
              sendTo(({ context, self }) => context.ears[0] ?? self, { type: 'HI' }),
              sendTo(({ context, self }) => context.ears.at(-1) ?? self, { type: 'HI' }),
            ],
          },
        },
      }),
  },
};

interface Running {
  readonly signal: AbortSignal;
  readonly self: Parameters<EffectRecorder['job']>[2];
}
