/**
 * Undocumented behaviour of XState that entities rely on, tested with the lowest and the newest
 * version that this package allows.
 */
import { describe, expect, test } from 'vitest';
import type * as newest from 'xstate';
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type EventObject,
  getStateNodes,
} from 'xstate';
import { cancelledId, isDelayed, isSent, unnamedChild } from '../../src/xstate/actions.ts';
import { isUnnamed, keepListeners, parentOf, rename } from '../../src/xstate/actors.ts';
import {
  AFTER_PREFIX,
  endsByCompletion,
  endsByValue,
  hasReceivers,
  INLINE_PREFIX,
  STOP_EVENT,
} from '../../src/xstate/logic.ts';
import { persistedAlone } from '../../src/xstate/snapshots.ts';
import { isTarget, relay, withRelay } from '../../src/xstate/systems.ts';
import { tick } from '../durable/executor/effect-recorder.ts';
import { versions } from './versions.ts';

function fail(): never {
  throw new Error('bad');
}

describe.each(versions)('in the %s supported version of XState,', (_, xstate) => {
  const { assign, createActor, createMachine, fromTransition, setup } = xstate;
  const source = { subscribe: () => ({ unsubscribe: () => {} }) };
  const kinds = {
    promise: xstate.fromPromise(async () => 1),
    callback: xstate.fromCallback(() => {}),
    observable: xstate.fromObservable(() => source),
    'event observable': xstate.fromEventObservable(() => source),
  };

  /** The machine, with a different actor scope for everything that it does. */
  function within(logic: AnyActorLogic, change: (scope: AnyActorScope) => AnyActorScope) {
    return {
      ...logic,
      getInitialSnapshot: (scope: AnyActorScope, input: unknown) =>
        logic.getInitialSnapshot(change(scope), input),
      transition: (snapshot: newest.Snapshot<unknown>, event: EventObject, scope: AnyActorScope) =>
        logic.transition(snapshot, event, change(scope)),
    };
  }

  test('each action passes through `actionExecutor`, and an `exec` substituted there runs', () => {
    const seen: { type: string; params: unknown }[] = [];
    const ran: string[] = [];
    const machine = setup({
      actors: { other: fromTransition((state: number) => state, 0) },
      actions: { mine: () => {} },
    }).createMachine({
      on: {
        GO: {
          actions: [
            'mine',
            xstate.raise({ type: 'A' }, { delay: 5, id: 'r' }),
            xstate.cancel('r'),
            xstate.emit({ type: 'e' }),
            xstate.log('x'),
            xstate.spawnChild('other', { id: 'o' }),
            xstate.spawnChild('other'),
            xstate.sendTo('o', { type: 'B' }, { delay: 7, id: 's' }),
            xstate.stopChild('o'),
            assign({}),
          ],
        },
      },
    });
    const spied = within(machine, (scope) => ({
      ...scope,
      actionExecutor: (action) => {
        seen.push(action);
        scope.actionExecutor({ ...action, exec: () => void ran.push(action.type) });
      },
    }));
    createActor(spied).start().send({ type: 'GO' });
    const names = ['raise', 'cancel', 'emit', 'log', 'spawnChild', 'spawnChild', 'sendTo'];
    expect(ran).toEqual(['mine', ...names.map((name) => `xstate.${name}`), 'xstate.stopChild']);
    const params = Object.fromEntries(seen.map(({ type, params: each }) => [type, each]));
    expect(cancelledId(params['xstate.cancel'])).toBe('r');
    expect(unnamedChild(params['xstate.spawnChild'])?.src).toBe('other');
    const sent = ['raise', 'sendTo', 'cancel'].map((name) => params[`xstate.${name}`]);
    expect(sent.map(isDelayed)).toEqual([true, true, false]);
    expect(sent.map(isSent)).toEqual([false, true, false]);
    expect(params).toMatchObject({
      'xstate.raise': { event: { type: 'A' }, id: 'r', delay: 5 },
      'xstate.cancel': { sendId: 'r' },
      'xstate.spawnChild': { id: undefined, actorRef: { src: 'other' } },
      'xstate.sendTo': { to: { id: 'o' }, id: 's', delay: 7, event: { type: 'B' } },
    });
  });

  test('`keepListeners` lets an actor emit events to its listeners after it is done', () => {
    const heard: string[] = [];
    const emitLater: (() => void)[] = [];
    const machine = createMachine({
      ...{ initial: 'a', states: { a: { on: { END: 'b' } }, b: { type: 'final' } } },
    });
    const spied = within(machine, (scope) => {
      keepListeners(scope);
      emitLater.push(() => scope.emit({ type: 'late' }));
      return scope;
    });
    const actor = createActor(spied).start();
    actor.on('late', ({ type }) => heard.push(type));
    actor.send({ type: 'END' });
    emitLater[0]?.();
    expect([actor.getSnapshot().status, heard]).toEqual(['done', ['late']]);
  });

  test('the actions `emit` and `log` call the functions of the actor scope', () => {
    const seen: unknown[] = [];
    const machine = createMachine({ entry: [xstate.emit({ type: 'e' }), xstate.log('l')] });
    const spied = within(machine, (scope) => ({
      ...scope,
      emit: (event: EventObject) => void seen.push(event.type),
      logger: (text: unknown) => void seen.push(text),
    }));
    createActor(spied).start();
    expect(seen).toEqual(['l', 'e']);
  });

  test('a child without an id can get one while it is created', () => {
    const kid = fromTransition((state: number) => state, 0);
    const named: typeof kid = {
      ...kid,
      getInitialSnapshot: (scope, input) => {
        expect(isUnnamed(scope)).toBe(true);
        rename(scope, 'ann');
        return kid.getInitialSnapshot(scope, input);
      },
    };
    const machine = setup({ actors: { named } }).createMachine({
      context: ({ spawn }) => ({ ref: spawn('named') }),
    });
    const actor = createActor(machine).start();
    const { ann } = actor.getSnapshot().children;
    expect(ann?.id).toBe('ann');
    expect(ann && parentOf(ann)).toBe(actor);
  });

  test('`spawnChild` without an id takes the name `undefined`', () => {
    const machine = setup({ actors: { kid: createMachine({}) } }).createMachine({
      entry: xstate.spawnChild('kid'),
    });
    expect(Object.keys(createActor(machine).getSnapshot().children)).toEqual(['undefined']);
  });

  test('running actor logic sends through the actor system of its scope', async () => {
    const speaking = {
      subscribe: (observer: { next?: (value: EventObject) => void }) => {
        observer.next?.({ type: 'X' });
        return { unsubscribe: () => {} };
      },
    };
    const logics: readonly AnyActorLogic[] = [
      kinds.promise,
      xstate.fromCallback(({ sendBack }) => sendBack({ type: 'X' })),
      xstate.fromObservable(() => Object(speaking)),
      xstate.fromEventObservable(() => Object(speaking)),
    ];
    for (const logic of logics) {
      const said: unknown[] = [];
      const start = (state: newest.Snapshot<unknown>, scope: AnyActorScope) =>
        logic.start?.(state, {
          ...scope,
          system: withRelay(scope.system, (...message) => void said.push(message)),
        });
      const src: AnyActorLogic = { ...logic, start };
      createActor(createMachine({ invoke: { src } })).start();
      await tick();
      expect(said).toHaveLength(1);
    }
  });

  test('`persistedAlone` equals `getPersistedSnapshot` for a machine without children and history, and is null otherwise', () => {
    const machine = createMachine({
      ...{ context: { list: [1] }, initial: 'a', output: () => 7 },
      states: {
        a: { on: { END: 'end', PAST: 'past', KID: 'kid', BAD: { actions: assign(fail) } } },
        past: { initial: 'x', states: { x: {}, h: { type: 'history' } }, on: { OUT: 'a' } },
        kid: { invoke: { src: 'promise' } },
        end: { type: 'final' },
      },
    }).provide({ actors: kinds });
    const stateAfter = (...events: readonly string[]) => {
      const actor = createActor(machine).start();
      actor.subscribe({ error: () => {} });
      for (const type of events) actor.send({ type });
      return actor.getSnapshot();
    };
    for (const events of [[], ['END'], ['BAD']]) {
      const snapshot = stateAfter(...events);
      expect(persistedAlone(snapshot)).toEqual(machine.getPersistedSnapshot(snapshot));
    }
    expect(persistedAlone(stateAfter('END'))).toMatchObject({ status: 'done', output: 7 });
    expect(persistedAlone(stateAfter('KID'))).toBe(null);
    expect(persistedAlone(stateAfter('PAST', 'OUT'))).toBe(null);
  });

  test('`relay` delivers to actors, and to any object with `_send`', () => {
    const got: string[] = [];
    const actor: AnyActorRef = createActor(
      createMachine({ on: { '*': { actions: ({ event }) => void got.push(event.type) } } }),
    ).start();
    expect([isTarget(actor), isTarget({})]).toEqual([true, false]);
    relay(actor.system, undefined, actor, { type: 'X' });
    expect(got).toEqual(['X']);
  });

  test('stopping an actor passes the stop event to its logic', () => {
    const seen: string[] = [];
    const logic = fromTransition((state, { type }) => {
      seen.push(type);
      return state;
    }, 0);
    createActor(logic).start().stop();
    expect(seen).toEqual([STOP_EVENT]);
  });

  test('an inline invocation is restored by its position in the machine', () => {
    const machine = createMachine({
      ...{ id: 'm', initial: 'a', states: { a: { invoke: [{ src: kinds.callback }] } } },
    });
    const snapshot = JSON.parse(JSON.stringify(createActor(machine).getPersistedSnapshot()));
    expect(snapshot.children['0.m.a'].src).toBe(`${INLINE_PREFIX}0.m.a`);
    const { children } = createActor(machine, { snapshot }).getSnapshot();
    expect(Object.keys(children)).toEqual(['0.m.a']);
  });

  test('the event type of a delay contains its duration or its name', () => {
    const machine = createMachine({
      ...{ id: 'm', initial: 'a', states: { a: { after: { 10: 'b', long: 'b' } }, b: {} } },
    }).provide({ delays: { long: 20 } });
    const { value } = createActor(machine).start().getSnapshot();
    const states = getStateNodes(machine.root, value);
    expect(states.flatMap(({ after }) => after)).toMatchObject([
      { delay: 10, eventType: `${AFTER_PREFIX}10.m.a` },
      { delay: 'long', eventType: `${AFTER_PREFIX}long.m.a` },
    ]);
  });

  test('promise, callback and observable logic can be told apart, and each has a `start` method', () => {
    const all = Object.values<AnyActorLogic>(kinds);
    const namesOf = (isKind: (logic: AnyActorLogic) => boolean) =>
      Object.entries<AnyActorLogic>(kinds).flatMap(([name, logic]) => (isKind(logic) ? name : []));
    expect(namesOf(endsByValue)).toEqual(['promise']);
    expect(namesOf(hasReceivers)).toEqual(['callback']);
    expect(namesOf(endsByCompletion)).toHaveLength(2);
    expect(all.every((logic) => typeof logic.start === 'function')).toBe(true);
    expect(fromTransition((state: number) => state, 0)).not.toHaveProperty('start');
  });

  test('a restored actor receives only snapshot events while it starts', () => {
    const seen: string[] = [];
    const kid = fromTransition((state: number) => state, 0);
    const machine = setup({ actors: { kid } }).createMachine({
      invoke: { src: 'kid', id: 'kid', onSnapshot: {} },
    });
    const snapshot = JSON.parse(
      JSON.stringify(createActor(machine).start().getPersistedSnapshot()),
    );
    const logic: AnyActorLogic = machine;
    const spied: AnyActorLogic = {
      ...logic,
      transition: (state, event, scope) => {
        seen.push(event.type);
        return logic.transition(state, event, scope);
      },
    };
    createActor(spied, { snapshot }).start();
    expect(seen).toEqual(['xstate.snapshot.kid']);
  });
});
