/**
 * Tests the private parts of XState that entities rely on, by running a few small machines. A later
 * release of XState may change those parts without notice, and an entity could then run its effects
 * before its state is stored. The probe is synchronous, sets no timer and prints nothing.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  cancel,
  createActor,
  createMachine,
  type EventObject,
  emit,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  log,
  raise,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { UnsupportedXStateError } from '../errors/xstate.ts';
import { cancelledId, isDelayed, isSent, stoppedChild, unnamedChild } from './actions.ts';
import {
  hasSystemId,
  isUnnamed,
  keepListeners,
  logicOf,
  parentOf,
  rename,
  replaceLogic,
} from './actors.ts';
import { replaceInspector } from './inspection.ts';
import {
  AFTER_PREFIX,
  endsByCompletion,
  endsByValue,
  hasReceivers,
  INLINE_PREFIX,
  STOP_EVENT,
} from './logic.ts';
import { coreOf, isMachine, replaces } from './machines.ts';
import { liveFieldsOf, persistedAlone } from './snapshots.ts';
import { relay, resetSystemIds, withRelay } from './systems.ts';

const INSTALLED = {
  cancel,
  createActor,
  createMachine,
  emit,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  log,
  raise,
  sendTo,
  spawnChild,
  stopChild,
};

export type XState = typeof INSTALLED;

let verdict: UnsupportedXStateError | null | undefined;

/** Probes the installed XState at the first call. @throws UnsupportedXStateError */
export function checkXState(): void {
  if (verdict === undefined) verdict = probe(INSTALLED);
  if (verdict !== null) throw verdict;
}

/**
 * Returns the error for the first part of XState that behaves differently than expected, or null.
 */
export function probe(xstate: XState): UnsupportedXStateError | null {
  for (const [part, holds] of Object.entries(PARTS)) {
    try {
      if (!holds(xstate)) return new UnsupportedXStateError(`${part} work differently`);
    } catch (cause) {
      return new UnsupportedXStateError(`${part} work differently`, { cause });
    }
  }
  return null;
}

const PARTS: Readonly<Record<string, (xstate: XState) => boolean>> = {
  'the fields of machines': ({ createMachine }) => {
    const machine = createMachine({});
    return isMachine(machine) && coreOf(machine) === machine && !replaces(machine, 'transition');
  },

  'the marks of promises, observables and callbacks': (xstate) => {
    const logics: readonly AnyActorLogic[] = [
      xstate.fromPromise(async () => {}),
      xstate.fromObservable(() => ({ subscribe: () => ({ unsubscribe: () => {} }) })),
      xstate.fromCallback(() => {}),
    ];
    return [endsByValue, endsByCompletion, hasReceivers].every((isMarked, at) =>
      isDeepStrictEqual(logics.filter(isMarked), [logics[at]]),
    );
  },

  'the hooks for actions': (xstate) => {
    const seen: unknown[] = [];
    const entry = [() => void seen.push('not held'), xstate.emit({ type: 'e' }), xstate.log('l')];
    const machine = within(xstate.createMachine({ entry }), (scope) => ({
      ...scope,
      actionExecutor: (action) => {
        const isOwn = action.type.startsWith('xstate.');
        scope.actionExecutor(isOwn ? action : { ...action, exec: () => void seen.push('held') });
      },
      emit: ({ type }: EventObject) => void seen.push(type),
      logger: (text: unknown) => void seen.push(text),
    }));
    started(xstate, machine).stop();
    return isDeepStrictEqual(seen, ['held', 'l', 'e']);
  },

  'the parameters of built-in actions': (xstate) => {
    const params = new Map<string, unknown>();
    const src = xstate.fromCallback(() => {});
    const entry = [
      xstate.spawnChild(src, { id: 'child' }),
      xstate.spawnChild(src),
      xstate.raise({ type: 'e' }, { delay: 1 }),
      xstate.sendTo('child', { type: 'e' }),
      xstate.cancel('id'),
      xstate.stopChild('child'),
    ];
    const machine = within(xstate.createMachine({ entry }), (scope) => ({
      ...scope,
      actionExecutor: (action) => void params.set(action.type, action.params),
    }));
    started(xstate, machine).stop();
    return (
      unnamedChild(params.get('xstate.spawnChild')) !== null &&
      isDelayed(params.get('xstate.raise')) &&
      isSent(params.get('xstate.sendTo')) &&
      cancelledId(params.get('xstate.cancel')) === 'id' &&
      stoppedChild(params.get('xstate.stopChild'))?.id === 'child'
    );
  },

  'the reports of steps and of new actors': (xstate) => {
    const seen = new Set<string>();
    const src = xstate.fromTransition((state: string) => state, 'original');
    const other: AnyActorLogic = {
      ...src,
      getInitialSnapshot: (scope, input) => {
        if (isUnnamed(scope)) rename(scope, 'renamed');
        return src.getInitialSnapshot(scope, input);
      },
    };
    const actions = xstate.spawnChild(src, { systemId: 'child' });
    const actor = started(xstate, xstate.createMachine({ on: { go: { actions } } }));
    replaceInspector(actor.system, ({ type, actorRef }) => {
      seen.add(type);
      if (type !== '@xstate.actor' || parentOf(actorRef) !== actor) return;
      const child = actorRef as AnyActorRef;
      if (logicOf(child) === src) replaceLogic(child, other, 'other');
    });
    actor.send({ type: 'go' });
    const isReplaced = actor.system.get('child')?.id === 'renamed' && hasSystemId(actor);
    resetSystemIds(actor.system, []);
    const isReset = actor.system.get('child') === undefined;
    actor.stop();
    return isReplaced && isReset && seen.has('@xstate.microstep') && seen.has('@xstate.event');
  },

  'events between actors': (xstate) => {
    const seen: string[] = [];
    const note = (_from: unknown, _to: unknown, { type }: EventObject) => void seen.push(type);
    const callback: AnyActorLogic = xstate.fromCallback(({ sendBack }) => sendBack({ type: 'up' }));
    const src: AnyActorLogic = {
      ...callback,
      start: (state, scope) =>
        callback.start?.(state, { ...scope, system: withRelay(scope.system, note) }),
    };
    started(xstate, xstate.createMachine({ invoke: { src } })).stop();
    const hearer = started(
      xstate,
      xstate.fromTransition((_state, event) => note(null, null, event), undefined),
    );
    relay(hearer.system, undefined, hearer, { type: 'relayed' });
    hearer.stop();
    return isDeepStrictEqual(seen, ['up', 'relayed', STOP_EVENT]);
  },

  'the listeners and delays of an actor that ends': (xstate) => {
    const seen: string[] = [];
    const scopes: AnyActorScope[] = [];
    const machine = within(xstate.createMachine({}), (scope) => {
      keepListeners(scope);
      scopes.push(scope);
      return scope;
    });
    const actor = started(xstate, machine);
    actor.system.scheduler.cancelAll = () => void seen.push('cancelled');
    actor.on('late', ({ type }) => void seen.push(type));
    actor.stop();
    scopes[0]?.emit({ type: 'late' });
    return isDeepStrictEqual(seen, ['cancelled', 'late']);
  },

  'stored snapshots': (xstate) => {
    const src = xstate.fromCallback(() => {});
    const machine = xstate.createMachine({
      id: 'm',
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: { invoke: { src } }, c: { after: { 1: 'a' } } },
    });
    const actor = started(xstate, machine);
    const first = actor.getSnapshot();
    const stored = asJson(actor.getPersistedSnapshot());
    actor.send({ type: 'go' });
    const { children } = asJson(actor.getPersistedSnapshot());
    actor.stop();
    return (
      isDeepStrictEqual(asJson(persistedAlone(first)), stored) &&
      liveFieldsOf(first).every((field) => field in first) &&
      children['0.m.b'].src === `${INLINE_PREFIX}0.m.b` &&
      machine.states.c?.after[0]?.eventType === `${AFTER_PREFIX}1.m.c`
    );
  },
};

function started({ createActor }: XState, logic: AnyActorLogic): AnyActorRef {
  const actor = createActor(logic);
  // Without an observer, XState would throw an error of the actor later, from a timer.
  actor.subscribe({ error: () => {} });
  return actor.start();
}

/**
 * Wraps the logic, so that its initial snapshot is computed with the actor scope that `change`
 * returns.
 */
function within(
  logic: AnyActorLogic,
  change: (scope: AnyActorScope) => AnyActorScope,
): AnyActorLogic {
  return {
    ...logic,
    getInitialSnapshot: (scope, input) => logic.getInitialSnapshot(change(scope), input),
  };
}

function asJson(value: unknown) {
  return JSON.parse(JSON.stringify(value));
}
