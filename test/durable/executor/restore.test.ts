/**
 * An entity resumes from its record, in another process and with another version of its machine.
 */
import { expect, test } from 'vitest';
import {
  type AnyActorRef,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  fromTransition,
  type MachineContext,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { invocationKey } from '../../../src/durable/executor/logic/invoked-logic.ts';
import { muteWarnings, tick, VirtualClock } from './effect-recorder.ts';
import { MemoryStore, never, openProcess, SETTLED_MS } from './process.ts';

muteWarnings();

test('keys of promises and actions stay the same when a crash repeats them', async () => {
  const seen: unknown[] = [];
  const machine = createMachine({
    initial: 'a',
    states: {
      a: {
        entry: (args) => void seen.push(Reflect.get(args, 'key')),
        on: { GO: { target: 'a', reenter: true } },
        invoke: {
          src: fromPromise(({ self }) => {
            seen.push(invocationKey(self));
            return never;
          }),
        },
      },
    },
  });
  const memory = new MemoryStore();
  openProcess(machine, memory);
  await tick();
  const second = openProcess(machine, memory);
  await tick();
  await second.ask({ type: 'GO' });
  openProcess(machine, memory);
  await tick();
  const [promise, action] = ['shop/1/AAAAAAAA#1', 'shop/1/AAAAAAAA#2'];
  const [nextPromise, nextAction] = ['shop/1/AAAAAAAA#3', 'shop/1/AAAAAAAA#4'];
  // Each process restarts the running promise, and repeats what may not have run.
  expect(new Set(seen)).toEqual(new Set([promise, action, nextPromise, nextAction]));
  expect(seen.filter((key) => key === promise)).toHaveLength(2);
  expect(seen.filter((key) => key === nextPromise)).toHaveLength(2);
});

test('a repeated action gets its original context, event and parameters', async () => {
  const seen: unknown[] = [];
  const machine = setup({
    actions: {
      pay: ({ context, event }, params: { to: string }) =>
        void seen.push([context.n, event.by, params.to]),
    },
  }).createMachine({
    context: { n: 1 },
    on: { PAY: { actions: [{ type: 'pay', params: { to: 'ann' } }, assign({ n: 2 })] } },
  });
  const memory = new MemoryStore();
  const first = openProcess(machine, memory);
  await tick();
  memory.diesAfterWrite = true;
  void first.ask(Object.assign({ type: 'PAY' }, { by: 'bob' }));
  await tick();
  expect(seen).toEqual([]);
  const second = openProcess(machine, memory);
  await second.clock.advance(SETTLED_MS);
  openProcess(machine, memory);
  await tick();
  expect(seen).toEqual([[1, 'bob', 'ann']]);
});

test("after a crash, the exit action of an ended child runs with that child's context, although a new child has the same id", async () => {
  const seen: string[] = [];
  const kid = createMachine({
    context: ({ input }) => ({ n: input }),
    initial: 'on',
    states: {
      on: {
        on: { END: 'end' },
        exit: ({ context, self }) => void seen.push(`${self.id} ${context.n}`),
      },
      end: { type: 'final' },
    },
  });
  const machine = setup({ actors: { kid } }).createMachine({
    initial: 'a',
    on: { END: { actions: sendTo('kid', { type: 'END' }) } },
    states: {
      a: { invoke: { src: 'kid', id: 'kid', input: 1, onDone: 'b' } },
      b: { invoke: { src: 'kid', id: 'kid', input: 2 } },
    },
  });
  const memory = new MemoryStore();
  const first = openProcess(machine, memory);
  await tick();
  memory.diesAfterWrite = true;
  void first.ask({ type: 'END' });
  await tick();
  openProcess(machine, memory);
  await tick();
  expect(seen).toEqual(['kid 1']);
});

test('after downtime, overdue events fire at once and in order, the others when due', async () => {
  const seen: string[] = [];
  let clock = new VirtualClock(0);
  const part = (ms: number) => ({
    initial: 'a',
    states: {
      a: { after: { [ms]: 'b' } },
      b: { entry: () => void seen.push(`${ms} at ${clock.time}`) },
    },
  });
  const machine = createMachine({
    type: 'parallel',
    states: { x: part(100), y: part(50), z: part(700), q: part(80) },
  });
  const memory = new MemoryStore();
  openProcess(machine, memory, { clock });
  await tick();
  expect(memory.last?.due).toBe(50);
  clock = new VirtualClock(500);
  openProcess(machine, memory, { clock });
  await tick();
  await clock.advance(1_000);
  expect(seen).toEqual(['50 at 500', '80 at 500', '100 at 500', '700 at 700']);
});

test('an overdue event that another one cancels does not fire', async () => {
  const machine = createMachine({
    initial: 'a',
    states: { a: { after: { 10: 'b', 20: 'c' } }, b: {}, c: {} },
  });
  const memory = new MemoryStore();
  openProcess(machine, memory, { clock: new VirtualClock(0) });
  await tick();
  const { snapshot, clock } = openProcess(machine, memory, { clock: new VirtualClock(100) });
  await clock.advance(100);
  expect(await snapshot()).toMatchObject({ value: 'b' });
});

test('a wall-clock correction moves no delay of a running entity', async () => {
  const machine = createMachine({ initial: 'a', states: { a: { after: { 100: 'b' } }, b: {} } });
  const clock = new VirtualClock();
  const { snapshot } = openProcess(machine, new MemoryStore(), {
    clock: Object.assign(clock, {
      wallNow: () => clock.time - (clock.time > 1_050 ? 3_600_000 : 0),
    }),
  });
  await clock.advance(100);
  expect(await snapshot()).toMatchObject({ value: 'b' });
});

test('actor references in a context survive a restart, and sending to one that has ended causes no error', async () => {
  const seen: string[] = [];
  const kid = createMachine({
    context: ({ input }) => Object(input),
    on: {
      ASK: {
        actions: [
          sendTo(({ context }) => context.friend, { type: 'HELLO' }),
          sendTo(({ context }) => context.boss, { type: 'ASKED' }),
        ],
      },
      HELLO: { actions: () => void seen.push('hello') },
    },
  });
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn, self }) => {
      const a: AnyActorRef = spawn('kid', { id: 'a', input: { boss: self } });
      const b = spawn('kid', { id: 'b', input: { boss: self, friend: a } });
      return { a, b, ended: spawn('kid', { id: 'c', input: {} }) };
    },
    on: {
      END: { actions: stopChild(({ context }) => context.ended) },
      ASK: {
        actions: [
          sendTo(({ context }) => context.ended, { type: 'ASK' }),
          sendTo(({ context }) => context.b, { type: 'ASK' }),
        ],
      },
      ASKED: { actions: () => void seen.push('asked') },
    },
  });
  const memory = new MemoryStore();
  await openProcess(machine, memory).ask({ type: 'END' });
  await openProcess(machine, memory).ask({ type: 'ASK' });
  expect(seen).toEqual(['hello', 'asked']);
  await openProcess(machine, memory).ask({ type: 'ASK' });
  expect(seen.slice(-2)).toEqual(['hello', 'asked']);
});

test('finished children stay finished, and system.get finds the others', async () => {
  const seen: string[] = [];
  const run = (name: string, result: () => Promise<string>) =>
    fromPromise(() => {
      seen.push(name);
      return result();
    });
  const machine = setup({
    actors: {
      good: run('good', async () => 'fine'),
      bad: run('bad', () => Promise.reject(new Error('no'))),
      ear: fromCallback(({ receive }) => receive(() => void seen.push('heard'))),
    },
  }).createMachine({
    entry: [
      spawnChild('good', { id: 'good' }),
      spawnChild('bad', { id: 'bad' }),
      spawnChild('ear', { id: 'ear', systemId: 'ear' }),
    ],
    on: {
      'xstate.error.actor.bad': {},
      HEY: { actions: sendTo(({ system }) => system.get('ear'), { type: 'HEY' }) },
    },
  });
  const memory = new MemoryStore();
  const first = openProcess(machine, memory);
  await first.clock.advance(SETTLED_MS);
  const { ask, snapshot } = openProcess(machine, memory);
  await ask({ type: 'HEY' });
  expect(seen).toEqual(['good', 'bad', 'heard']);
  expect(await snapshot()).toMatchObject({ status: 'active' });
});

test('children without explicit ids keep their ids, and new ones get different ids', async () => {
  const kid = fromTransition((n: number) => n + 1, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: { kids: [] },
    on: {
      SPAWN: { actions: [spawnChild('kid'), spawnChild('kid')] },
      ASSIGN: {
        actions: assign({ kids: ({ context, spawn }) => [...context.kids, spawn('kid')] }),
      },
    },
  });
  const memory = new MemoryStore();
  for (const type of ['SPAWN', 'ASSIGN', 'SPAWN']) await openProcess(machine, memory).ask({ type });
  const { children } = Object(await openProcess(machine, memory).snapshot());
  expect(Object.keys(children)).toEqual(['actor-1', 'actor-2', 'actor-3', 'actor-4', 'actor-5']);
});

test('dates, sets, maps, bigints and undefined in a context survive a restart', async () => {
  const values = {
    at: new Date(5),
    names: new Set(['ann']),
    by: new Map([[1, 2n]]),
    no: undefined,
  };
  const machine = createMachine({ context: values });
  const memory = new MemoryStore();
  await openProcess(machine, memory).snapshot();
  expect(await openProcess(machine, memory).snapshot()).toMatchObject({ context: values });
});

test('guards of `always` are evaluated at the next event, not at a restart', async () => {
  let isOpen = false;
  const machine = createMachine({
    initial: 'a',
    states: { a: { always: { guard: () => isOpen, target: 'b' } }, b: {} },
  });
  const memory = new MemoryStore();
  await openProcess(machine, memory).snapshot();
  isOpen = true;
  const { snapshot, ask } = openProcess(machine, memory);
  await tick();
  expect(await snapshot()).toMatchObject({ value: 'a' });
  await ask({ type: 'X' });
  expect(await snapshot()).toMatchObject({ value: 'b' });
});

test('what a new version adds to the current state takes effect when it is next entered', async () => {
  const on = { AGAIN: { target: 'a', reenter: true } };
  const memory = new MemoryStore();
  const first = createMachine({ initial: 'a', states: { a: { on }, b: {} } });
  await openProcess(first, memory).snapshot();
  const next = createMachine({
    initial: 'a',
    states: { a: { on, after: { 10: 'b' } }, b: {} },
  });
  const { snapshot, ask, clock } = openProcess(next, memory);
  await clock.advance(50);
  expect(await snapshot()).toMatchObject({ value: 'a' });
  await ask({ type: 'AGAIN' });
  await clock.advance(50);
  expect(await snapshot()).toMatchObject({ value: 'b' });
});

test('in the state that observers read from a stored record, each actor reference and each `replyTo` in the context appears as `{ id }`', async () => {
  const kid = fromTransition((n: number) => n, 0);
  const machine = setup({ actors: { kid } }).createMachine({
    context: ({ spawn }): MachineContext => ({ kid: spawn('kid', { id: 'kid' }), asker: null }),
    initial: 'on',
    states: { on: { on: { ASK: { actions: assign({ asker: ({ event }) => event.replyTo }) } } } },
  });
  const memory = new MemoryStore();
  void openProcess(machine, memory).ask({ type: 'ASK' }, { id: 'asked' });
  await tick();
  expect(memory.state).toEqual({
    ...{ status: 'active', value: 'on' },
    context: { kid: { id: 'kid' }, asker: { id: 'asked' } },
  });
});
