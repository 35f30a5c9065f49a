/** Logic runs in an entity as it does in a plain actor, or is refused with a suggested fix. */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type * as XState from 'xstate';
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  enqueueActions,
  forwardTo,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  setup,
  spawnChild,
} from 'xstate';
import { reply } from '../../../src/index.ts';
import { bothAfter, entityOf, simulated } from './beside-xstate.ts';
import { count, GO } from './logic.fixtures.ts';

/**
 * The usual way to wrap a machine. The type of the copy does not show that XState has bound its
 * methods to the original.
 */
function wrapped(machine: AnyStateMachine, methods: Partial<AnyActorLogic>): AnyActorLogic {
  return Object.assign({}, machine, methods);
}

function ownerOnly(machine: AnyStateMachine): AnyActorLogic {
  const transition: AnyStateMachine['transition'] = (state, event, scope) =>
    event.by === 'stranger' ? state : machine.transition(state, event, scope);
  return wrapped(machine, { transition });
}

const BY_BOTH = [
  { type: 'go', by: 'stranger' },
  { type: 'go', by: 'owner' },
];

describe('a wrapped or edited machine', () => {
  const counter = () => createMachine({ context: { n: 0 }, on: { go: { actions: count } } });

  test('keeps its overridden `transition` when it runs as an entity', async () => {
    const { ask, sleep, state } = await entityOf(ownerOnly(counter()));
    for (const event of BY_BOTH) {
      await ask(event);
      await sleep();
    }
    expect((await state()).context).toEqual({ n: 1 });
  });

  test.each(['by its name', 'inline'])('keeps its wrapper when it is invoked %s', async (how) => {
    const kid = ownerOnly(createMachine({ on: { go: { actions: sendParent({ type: 'done' }) } } }));
    const machine = createMachine(
      {
        context: { n: 0 },
        invoke: { id: 'kid', src: how === 'inline' ? kid : 'kid' },
        on: { go: { actions: forwardTo('kid') }, done: { actions: count } },
      },
      { actors: how === 'inline' ? {} : { kid } },
    );
    const { plain, entity } = await bothAfter(machine, BY_BOTH);
    expect(entity).toEqual(plain);
    expect(entity.context).toEqual({ n: 1 });
  });

  test('keeps the entry actions that were added to its states after `createMachine`', async () => {
    const machine = createMachine({
      context: { n: 0 },
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: {} },
    });
    machine.states.b?.entry.push(count);
    const { plain, entity } = await bothAfter(machine, [GO]);
    expect(entity).toEqual(plain);
    expect(entity.context).toEqual({ n: 1 });
  });

  test('is refused when it customizes its persistence, or adds to its snapshots', async () => {
    const { serve, simulation } = await simulated();
    const machine = counter();
    const hiding = wrapped(machine, { getPersistedSnapshot: (snapshot) => snapshot });
    expect(() => serve('hiding', hiding)).toThrow("'hiding' defines its own getPersistedSnapshot");
    const transition: typeof machine.transition = (...args) => ({
      ...machine.transition(...args),
      undo: [],
    });
    const adding = serve('adding', wrapped(machine, { transition })).get('a');
    await expect(simulation.settle(adding.ask(GO))).rejects.toMatchObject({
      cause: { message: expect.stringContaining("adds 'undo' to the snapshot") },
    });
  });
});

test('a delay that is scheduled in the last transition of a child is dropped', async () => {
  const alarm = sendParent({ type: 'alarm' }, { delay: 500 });
  const courier = createMachine({
    initial: 'busy',
    states: { busy: { on: { go: { target: 'over', actions: alarm } } }, over: { type: 'final' } },
  });
  const machine = setup({ actors: { courier } }).createMachine({
    invoke: { id: 'courier', src: 'courier' },
    initial: 'calm',
    states: { calm: { on: { go: { actions: forwardTo('courier') }, alarm: 'loud' } }, loud: {} },
  });
  const { plain, entity } = await bothAfter(machine, [GO]);
  expect([plain.value, entity.value]).toEqual(['calm', 'calm']);
});

describe('children', () => {
  const line = createMachine({
    initial: 'new',
    states: { new: { on: { ask: 'old' } }, old: { entry: sendParent({ type: 'done' }) } },
  });
  const spawning = (logic: AnyActorLogic) => ({
    spawn: assign(({ spawn }) => {
      spawn(logic, { id: 'line' });
      return {};
    }),
    spawnChild: spawnChild(logic, { id: 'line' }),
    enqueue: enqueueActions(({ enqueue }) => enqueue.spawnChild(logic, { id: 'line' })),
  });
  const cart = (actions: unknown, actors: Record<string, AnyActorLogic>) =>
    createMachine(
      {
        context: { n: 0 },
        on: {
          go: { actions: actions as never },
          ask: { actions: forwardTo('line') },
          done: { actions: count },
        },
      },
      { actors },
    );

  test.each(Object.entries(spawning(line)))('%s accepts logic that is in setup', async (_, add) => {
    const { plain, entity } = await bothAfter(cart(add, { line }), [GO, { type: 'ask' }]);
    expect(entity).toEqual(plain);
    expect(entity.context).toEqual({ n: 1 });
  });

  test('other logic is refused with a suggested fix', async () => {
    const ADVICE = 'spawns logic that is not in setup({ actors }): write setup({ actors: {';
    const { ask, serve } = await entityOf(cart(spawning(line).spawn, {}));
    await expect(ask(GO)).rejects.toMatchObject({
      reason: 'threw',
      cause: { message: expect.stringContaining(ADVICE) },
    });
    expect(() => serve('early', cart(spawning(line).spawnChild, {}))).toThrow(ADVICE);
  });

  test.each(['itself', 'a new machine'])('a machine spawns %s by name', async (what) => {
    const make = (): AnyStateMachine =>
      setup({
        actors: {
          get folder(): AnyActorLogic {
            return what === 'itself' ? folder : make();
          },
        },
      }).createMachine({
        context: { depth: 0 },
        initial: 'empty',
        states: {
          empty: { on: { go: { target: 'full', actions: spawnChild('folder', { id: 'in' }) } } },
          full: { entry: raise({ type: 'deeper' }), on: { go: { actions: forwardTo('in') } } },
        },
        on: {
          deeper: {
            actions: enqueueActions(({ context, enqueue, self }) => {
              enqueue.assign({ depth: context.depth + 1 });
              if (self.id === 'in') enqueue.sendParent({ type: 'deeper' });
            }),
          },
        },
      });
    const folder = make();
    const { plain, entity } = await bothAfter(folder, [GO, GO, GO]);
    expect(entity).toEqual(plain);
    expect(entity.context).toEqual({ depth: 3 });
  });
});

describe('a machine from another copy of XState', () => {
  const require = createRequire(import.meta.url);
  const dist = join(dirname(require.resolve('xstate/package.json')), 'dist');
  const other: typeof XState = require(join(dist, 'xstate.umd.min.js'));

  test('runs, with its promises, callbacks and observables', async () => {
    const actors = {
      promise: other.fromPromise(async () => 1),
      callback: other.fromCallback(({ receive, sendBack }) => receive(() => sendBack(GO))),
      observable: other.fromObservable(() => ({
        subscribe: (observer) => {
          if (typeof observer === 'object') observer.complete?.();
          return { unsubscribe: () => {} };
        },
      })),
    };
    const machine = other.setup({ actors }).createMachine({
      initial: 'idle',
      states: {
        idle: { on: { go: 'promise' } },
        promise: { invoke: { src: 'promise', onDone: 'callback' } },
        callback: {
          invoke: { id: 'echo', src: 'callback' },
          after: { 10: { actions: other.sendTo('echo', { type: 'ping' }) } },
          on: { go: 'observable' },
        },
        observable: { invoke: { src: 'observable', onDone: 'over' } },
        over: {},
      },
    });
    const { plain, entity } = await bothAfter(machine, [GO]);
    expect([plain.value, entity.value]).toEqual(['over', 'over']);
  });

  test('is refused with a message that names XState 6 if it comes from that version', async () => {
    const { serve } = await simulated();
    const asOfSix = (logic: AnyActorLogic) => ({ ...logic, initialTransition: () => [] });
    expect(() => serve('six', asOfSix(createMachine({})))).toThrow("'six' is logic of XState 6");
    const parent = setup({ actors: { kid: asOfSix(fromPromise(async () => 1)) } });
    expect(() => serve('five', parent.createMachine({}))).toThrow(
      "'five/kid' is logic of XState 6",
    );
  });
});

describe('actions', () => {
  test('an async action that rejects is reported, and the entity continues', async () => {
    const invoice = () => Promise.reject(new Error('deadlock'));
    const machine = setup({ actions: { invoice } }).createMachine({
      context: { n: 0 },
      on: { go: { actions: ['invoice', count] } },
    });
    const { ask, sleep, state, troubles } = await entityOf(machine);
    await ask(GO);
    await sleep();
    expect(troubles).toEqual([
      expect.stringMatching(/action 'shop:invoice' returns a promise.*`step`/),
      expect.stringMatching(/async action 'shop:invoice'.*deadlock/),
    ]);
    expect((await state()).context).toEqual({ n: 1 });
  });

  test("an enqueued function runs again after a crash if it is one of the machine's named actions, and is reported once if it is anonymous", async () => {
    const ran: string[] = [];
    const known = () => void ran.push('known');
    const machine = setup({ actions: { known } }).createMachine({
      on: {
        go: { actions: enqueueActions(({ enqueue }) => enqueue(known)) },
        new: { actions: enqueueActions(({ enqueue }) => enqueue(() => void ran.push('new'))) },
      },
    });
    const { ask, crash, kind, simulation, sleep, troubles } = await entityOf(machine);
    await ask({ type: 'new' });
    await simulation.settle(kind.get('b').ask({ type: 'new' }));
    await sleep();
    await ask(GO);
    await crash();
    expect(ran).toEqual(['new', 'new', 'known', 'known']);
    expect(troubles).toEqual([expect.stringMatching(/push\(.new.\).*has no name.*setup/)]);
  });

  test('an outside event of the type `chartmesh.effect.failed` is treated as an ordinary event, not as a failed effect', async () => {
    const machine = createMachine({ context: { n: 0 }, on: { '*': { actions: count } } });
    const { entity } = await bothAfter(machine, [{ type: 'chartmesh.effect.failed', error: 'x' }]);
    expect(entity.context).toEqual({ n: 1 });
  });

  test('`reply` of a plain actor answers an entity', async () => {
    const { kind, sleep, state } = await entityOf(
      createMachine({ context: { n: 0 }, on: { go: { actions: count } } }),
    );
    const hall = createActor(createMachine({ on: { hold: { actions: reply(() => GO) } } })).start();
    hall.send({ type: 'hold', replyTo: kind.get('a') });
    await sleep();
    expect((await state()).context).toEqual({ n: 1 });
  });

  test('`reply` answers an entity, and reports a reply that is not an event', async () => {
    const { serve, simulation, troubles } = await simulated();
    const hall = createMachine({
      on: { hold: { actions: [reply(() => 5), reply(() => ({ type: 'held' }))] } },
    });
    const halls = serve('halls', hall);
    const hold = sendTo(halls.get('h'), ({ self }) => ({ type: 'hold', replyTo: self }));
    const machine = createMachine({
      initial: 'new',
      states: { new: { on: { go: { actions: hold as never }, held: 'held' } }, held: {} },
    });
    const order = serve('orders', machine).get('o');
    await simulation.settle(order.ask(GO));
    await simulation.advance(2_000);
    expect(await simulation.settle(order.snapshot())).toMatchObject({ value: 'held' });
    expect(troubles).toEqual([expect.stringContaining('answers the entity orders/o with 5')]);
  });
});
