/**
 * Runs an `askEntity` or `runEntity` invocation inside an entity. The request is a stored message,
 * written together with the record that contains the invocation. The reply arrives as a row in the
 * caller's inbox, so the caller may be unloaded while it waits.
 */
import type { AnyActorLogic, AnyActorRef, AnyActorScope, EventObject } from 'xstate';
import { EntityRef } from '../../../actors/refs/entity-ref.ts';
import { InvalidArgumentError } from '../../../errors/actors.ts';
import { EntityError, isEntityErrorReason } from '../../../errors/durable.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { logicOf } from '../../../xstate/actors.ts';
import { isInternalEvent, STOP_EVENT } from '../../../xstate/logic.ts';
import { relay } from '../../../xstate/systems.ts';
import type { Asked } from '../../machine/other-entities.ts';
import type { Answer } from '../../record/entity-record.ts';
import { keyFault } from '../../store/storable.ts';
import { hostOf } from './hosts.ts';
import {
  type CodeState,
  ended,
  firstState,
  GO_ON,
  RESOLVED,
  sendToSelf,
  without,
} from './invoked-state.ts';

/**
 * The type of the event that delivers the reply to an `askEntity`. A timeout is stored as a delayed
 * event of this same type, which carries a timeout error in place of a reply.
 */
export const ANSWERED = 'xstate.ask.answered';
const ASK_AGAIN = 'xstate.ask.again';
const DEADLINE_ID = 'deadline';
/** The prefix of the request ids of `askEntity`. No other request id starts with it. */
const ID_PREFIX = '?';

const wrapped = new WeakSet<AnyActorLogic>();

export function wrapAsk({ kind, type, timeoutMs }: Asked): AnyActorLogic {
  return wrapRequest((state, scope) => {
    const { key, payload = {} } = fieldsOf(state.input);
    const fault = inputFault(key, payload);
    if (fault !== null) {
      const reason = `in the input of askEntity(${preview(kind)}, ${preview(type)}), ${fault}`;
      return ended(state, { error: new InvalidArgumentError(reason, 'input') });
    }
    const to = new EntityRef({ entities: null }, kind, String(key));
    const host = hostOf(scope);
    host.ask(to, { ...fieldsOf(payload), type }, requestIdOf(state));
    // Cancel any earlier timeout. An operator's repair can make this invocation send its request
    // again, while the timeout of the first request is still scheduled.
    host.cancel(scope.self, DEADLINE_ID);
    if (timeoutMs !== undefined) {
      const refused = `${to.id} has not answered within ${timeoutMs} ms, and may still run the event`;
      const event = { type: ANSWERED, answer: { refused, reason: 'timeout' } };
      host.schedule(scope.self, { id: DEADLINE_ID, event, delay: timeoutMs });
    }
    return { ...state, asked: to.id };
  });
}

/** The additional handlers that a `runEntity` invocation needs, and `askEntity` does not. */
interface ChildHandlers {
  /** Handles an event that the machine sends to the invocation. */
  forward(state: CodeState, event: EventObject, scope: AnyActorScope): CodeState;
  /** Sends the request again, in response to `askAgain`. */
  again(state: CodeState, scope: AnyActorScope): CodeState;
}

/**
 * Creates the logic of an invocation that sends one request and ends with the reply. The function
 * `ask` sends that request.
 */
export function wrapRequest(
  ask: (state: CodeState, scope: AnyActorScope) => CodeState,
  child?: ChildHandlers,
): AnyActorLogic {
  const logic: AnyActorLogic = {
    getInitialSnapshot: firstState,
    getPersistedSnapshot: (state) => state,
    restoreSnapshot: (stored) => without(stored, 'step'),
    start: ({ status, asked }: CodeState, scope) => {
      if (status !== 'active' || asked !== undefined) return;
      const host = hostOf(scope);
      // Send the request now or, if the entity is being restored, right after the restore. A
      // restored invocation can have an unsent request for two reasons: a migration has added the
      // invocation, or the previous version of the machine invoked a promise in its place.
      if (host.isRestoring) host.goOnAt(scope.self, host.clock.wallNow());
      else sendToSelf(scope, { type: GO_ON });
    },
    transition: (state: CodeState, event, scope) => {
      if (state.status !== 'active') return state;
      hostOf(scope).markDirty();
      if (event.type === STOP_EVENT) return { ...state, status: 'stopped', input: undefined };
      if (event.type === GO_ON) return ask(state, scope);
      if (event.type === RESOLVED) return ended(state, event.data);
      if (child && event.type === ASK_AGAIN) return child.again(state, scope);
      if (child && !isInternalEvent(event.type)) return child.forward(state, event, scope);
      const isAnswer = event.type === ANSWERED && state.asked !== undefined;
      return isAnswer ? ended(state, resultOf(state, event.answer)) : state;
    },
  };
  wrapped.add(logic);
  return logic;
}

function inputFault(key: unknown, payload: unknown): string | null {
  const fault = keyFault(key);
  if (fault !== null) return `the key ${fault}`;
  const isObject = typeof payload === 'object' && payload !== null && !Array.isArray(payload);
  return isObject ? null : `the payload must be an object, got ${preview(payload)}`;
}

export function resultOf({ asked = '', cancel }: CodeState, answer: Answer) {
  if ('value' in answer) return { output: answer.value };
  const reason = isEntityErrorReason(answer.reason) ? answer.reason : 'not_storable';
  // Compute the error's field `delivered`, which says whether the target entity (`asked`) accepted
  // the event:
  // - `no`: the target itself refused the event. `answer.by` names the entity that refused.
  // - `yes`: the target accepted the event, and then forwarded it or failed to reply.
  // - `maybe`: the request timed out.
  const known = answer.by === asked ? 'no' : 'yes';
  const delivered = reason === 'timeout' ? 'maybe' : known;
  const cause = new Error(answer.refused);
  const isCreation = cancel !== undefined && known === 'no';
  return { error: new EntityError(asked, reason, delivered, { cause, isCreation }) };
}

/**
 * Derives the request id from the invocation's idempotency key: `orders/o-1#7` gives `?7`. The
 * number after `#` is enough, because it is unique within the entity's lifetime.
 */
export function requestIdOf({ key }: Pick<CodeState, 'key'>): string {
  return ID_PREFIX + key.slice(key.lastIndexOf('#') + 1);
}

/** Whether the request was sent by an `askEntity` invocation rather than by the application. */
export function isOfInvocation(id: string): boolean {
  return id.startsWith(ID_PREFIX);
}

export function isAsking(actor: AnyActorRef): boolean {
  const logic = logicOf(actor);
  return logic !== undefined && wrapped.has(logic);
}

/** Whether the actor is the invocation that sent the request with this id. */
export function awaitsAnswer(actor: AnyActorRef, id: string): boolean {
  return isAsking(actor) && requestIdOf(actor.getSnapshot()) === id;
}

export function askAgain(actor: AnyActorRef): void {
  relay(actor.system, actor, actor, { type: ASK_AGAIN });
}

export function giveAnswer(actor: AnyActorRef, answer: Answer): void {
  const event = { type: ANSWERED, answer };
  relay(actor.system, actor, actor, event);
}
