/**
 * Promises, callbacks and observables: their state changes at once; their code starts, stops and
 * hears events when the record is stored.
 */
import type { AnyActorLogic, AnyActorRef, AnyActorScope, EventObject } from 'xstate';
import { UnstorableMachineError } from '../../../errors/durable.ts';
import { keepListeners } from '../../../xstate/actors.ts';
import { endsByCompletion, endsByValue, hasReceivers, STOP_EVENT } from '../../../xstate/logic.ts';
import { persisted } from '../../../xstate/snapshots.ts';
import { relay, withRelay } from '../../../xstate/systems.ts';
import { throwIfFailed } from './effects.ts';
import { hostOf, nameActor } from './hosts.ts';
import { needsNoProcess, without } from './invoked-state.ts';
import { withoutKeptReplyTo } from './whole-events.ts';

const keys = new WeakMap<AnyActorRef, string>();

/**
 * The key of an invocation, which stays the same when a crash repeats the invocation. Pass the key
 * to a payment provider, say, to have the work done once. Undefined outside of entities.
 */
export function invocationKey(self: AnyActorRef): string | undefined {
  return keys.get(self);
}

/** Whether the actor is a promise, a callback, an observable, or a step outside of its pauses. */
export function isInvokedCode(actor: AnyActorRef): boolean {
  const state = actor.getSnapshot();
  return 'key' in state && !needsNoProcess(state);
}

const promises = new WeakSet<AnyActorRef>();

/**
 * Promises end by themselves, while callbacks and observables may run for as long as the entity.
 */
export function isInvokedPromise(actor: AnyActorRef): boolean {
  return promises.has(actor) || actor.getSnapshot().step?.status === 'running';
}

/** Events of code that runs, in the order in which they were sent. */
type Early = (() => void)[];

export function wrapInvoked(logic: AnyActorLogic, name: string): AnyActorLogic {
  // These marks are the same in every copy and build of XState 5.
  const isCallback = hasReceivers(logic);
  const isPromise = !isCallback && endsByValue(logic);
  if (!isCallback && !isPromise && !endsByCompletion(logic)) {
    throw new UnstorableMachineError(
      `'${name}' is logic of its own kind: use fromPromise, fromCallback, fromObservable, fromTransition or a machine`,
    );
  }
  /** The scope that the code of an actor was started with. */
  const running = new WeakMap<AnyActorRef, AnyActorScope>();

  const start = (scope: AnyActorScope): void => {
    const { self, system } = scope;
    const state = self.getSnapshot();
    // The actor may have ended before its start was stored.
    if (state.status !== 'active') return;
    keepListeners(scope);
    // XState cannot take events of an observable before `start` has returned.
    let early: Early | null = [];
    const host = hostOf(scope);
    const inside = {
      ...scope,
      system: withRelay(system, (...message) => {
        if (early) early.push(() => relay(inside.system, ...message));
        // Code that is about to be stopped is not heard any more.
        else if (!host.isDeaf && self.getSnapshot().status === 'active') relay(system, ...message);
      }),
    };
    running.set(self, inside);
    keys.set(self, state.key);
    logic.start?.(state, inside);
    const sent = early;
    early = null;
    for (const send of sent) send();
  };

  return {
    ...logic,
    getInitialSnapshot: (scope, input) => {
      nameActor(scope);
      const host = hostOf(scope);
      const kept = host.policies.keptReplyTo === 'dropped' ? withoutKeptReplyTo(input) : input;
      return { ...logic.getInitialSnapshot(scope, kept), key: host.nextKey() };
    },
    restoreSnapshot: (stored, scope) => {
      const own = persisted(without(stored, 'step', 'asked'));
      return logic.restoreSnapshot?.(own, scope) ?? own;
    },
    start: (_state, scope) => {
      const host = hostOf(scope);
      const { self } = scope;
      if (isPromise) promises.add(self);
      const store = () => {
        const at = host.pathOf(self);
        return at && ({ kind: 'start', at } as const);
      };
      host.hold({ self, step: null, kind: 'start', run: () => start(scope), store });
    },
    transition: (state, event: EventObject, scope) => {
      const host = hostOf(scope);
      const { self } = scope;
      const pass = () => {
        const inside = running.get(self);
        if (inside) logic.transition(state, event, inside);
      };
      host.touch();
      throwIfFailed(event);
      if (event.type === STOP_EVENT) {
        host.hold({ self, step: null, kind: 'stop', run: pass, store: () => null });
        return { ...state, status: 'stopped', input: undefined };
      }
      if (!isCallback) return logic.transition(state, event, scope);
      const store = () => {
        const at = host.pathOf(self);
        return at && ({ kind: 'tell', at, event } as const);
      };
      host.hold({ self, step: null, kind: 'other', run: pass, store });
      return state;
    },
  };
}
