// Actors of every kind, for tests with actors in another process.
import { from, map } from 'rxjs';
import {
  assign,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  sendTo,
  setup,
} from 'xstate';
import { reply } from '../../dist/index.js';

const counter = setup({
  actions: {
    add: assign(({ context, event }) => ({ count: context.count + event.by })),
    tell: reply(({ context }) => context.count),
    /** Sends to the actor in the message, on any node. */
    pass: sendTo(
      ({ event }) => event.to,
      ({ context, self }) => ({ type: 'counted', count: context.count, from: self }),
    ),
    fail: ({ event }) => {
      throw new RangeError(event.message);
    },
  },
}).createMachine({
  initial: 'counting',
  context: ({ input }) => ({ count: input?.from ?? 0 }),
  states: {
    counting: {
      on: {
        add: { actions: 'add' },
        read: { actions: 'tell' },
        pass: { actions: 'pass' },
        fail: { actions: 'fail' },
        finish: 'done',
      },
    },
    done: { type: 'final' },
  },
  output: ({ context }) => context.count,
});

/** Sends to the actor in its input, and answers like any XState machine. */
const courier = setup({
  actions: {
    bring: sendTo(
      ({ context }) => context.to,
      ({ event }) => event.parcel,
    ),
    tell: sendTo(
      ({ event }) => event.replyTo,
      ({ self }) => ({ type: 'name', id: self.id }),
    ),
  },
}).createMachine({
  context: ({ input }) => ({ to: input?.to }),
  on: { bring: { actions: 'bring' }, who: { actions: 'tell' } },
});

const logics = {
  counter,
  courier,
  transition: fromTransition((sum, event) => {
    event.replyTo?.send(sum);
    return event.type === 'add' ? sum + event.by : sum;
  }, 0),
  // These actors end by themselves, after a message from the actor in their input.
  promise: fromPromise(async ({ input: { gate, value } }) => {
    await gate.ask('may I?');
    return 2 * value;
  }),
  'broken promise': fromPromise(async ({ input: { gate } }) => {
    await gate.ask('may I?');
    throw new RangeError('it broke');
  }),
  observable: fromObservable(({ input: { gate } }) => from(gate.ask('may I?'))),
  'broken observable': fromObservable(({ input: { gate } }) =>
    from(gate.ask('may I?')).pipe(
      map(() => {
        throw new RangeError('it broke');
      }),
    ),
  ),
  callback: fromCallback(({ input, receive }) => {
    receive((event) => event.replyTo?.send(input + event.by));
  }),
};

/**
 * A behavior with GenServer-style callbacks, as in the library noex. It counts in `lives` how many
 * of its actors have started and ended.
 */
function serverOf(lives, held) {
  return {
    async init(input) {
      if (input?.fails) throw new RangeError(input.fails);
      lives.begun += 1;
      if (input?.isHeld) await new Promise((resolve) => held.push(resolve));
      return { said: [] };
    },
    handleCall: (message, state) => [[message, ...state.said], state],
    handleCast: (message, { said }) => ({ said: [...said, message] }),
    handleInfo: ({ type, reason }, { said }) => ({ said: [...said, `${type} ${reason}`] }),
    terminate() {
      lives.ended += 1;
    },
  };
}

/** A Standard Schema for objects with a text, which returns the text in capitals. */
const shouting = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      typeof value?.text === 'string'
        ? { value: value.text.toUpperCase() }
        : { issues: [{ message: 'a text is missing' }] },
  },
};

export function registerLogic({ behaviors }) {
  for (const [name, logic] of Object.entries(logics)) behaviors.register(name, logic);
  const lives = { begun: 0, ended: 0 };
  /**
   * Callbacks that resume servers which wait in `init`. They run when an actor of the behavior
   * `lives` receives 'go on'.
   */
  const held = [];
  behaviors.register('server', serverOf(lives, held));
  behaviors.register('lives', (message) => {
    if (message === 'go on') for (const goOn of held.splice(0)) goOn();
    return lives;
  });
  behaviors.register('phoenix', counter, { restart: { when: 'onError', minDelayMs: 1 } });
  behaviors.register('reborn', counter, {
    restart: { when: 'always', minDelayMs: 150, maxRestarts: 1 },
  });
  behaviors.register('mortal', counter, {
    restart: { when: 'onError', minDelayMs: 1, maxRestarts: 2, withinMs: 60_000 },
  });
  /** Each restart delay exceeds the time in which restarts are counted. */
  behaviors.register('lasting', counter, {
    restart: { when: 'onError', minDelayMs: 20, maxRestarts: 1, withinMs: 10 },
  });
  behaviors.register('throws', (text) => {
    const cause = new Error('the reason for it');
    throw Object.assign(new RangeError(text, { cause }), { code: 'E_ODD' });
  });
  behaviors.register('shout', (text) => text, { schema: shouting });
  /**
   * Never answers. When an ask to it is aborted, it sends the timeout of that ask to the actor
   * `tell`.
   */
  behaviors.register('patient', ({ tell }, replyTo) => {
    replyTo.signal.addEventListener('abort', () => tell.send({ gaveUp: replyTo.timeoutMs }));
    return new Promise(() => {});
  });
}
