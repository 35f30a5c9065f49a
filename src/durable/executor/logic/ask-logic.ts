/**
 * An `askEntity` in an entity. Its question is a stored message, which leaves with the write that
 * has the invocation. The answer is a row in the inbox of the asker, which may sleep until then.
 */
import type { AnyActorLogic, AnyActorRef, AnyActorScope } from 'xstate';
import { EntityRef } from '../../../actors/refs/entity-ref.ts';
import { InvalidArgumentError } from '../../../errors/actors.ts';
import { EntityError, isEntityErrorReason } from '../../../errors/durable.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { logicOf } from '../../../xstate/actors.ts';
import { STOP_EVENT } from '../../../xstate/logic.ts';
import { relay } from '../../../xstate/systems.ts';
import type { Asked } from '../../machine/other-entities.ts';
import type { Answer } from '../../record/entity-record.ts';
import { keyFault } from '../../store/storable.ts';
import { hostOf } from './hosts.ts';
import { type CodeState, ended, firstState, GO_ON, tellSelf, without } from './invoked-state.ts';

/**
 * A deadline is a delayed event of this type, with a refusal as its answer. So it is stored like
 * any delay, and a release without `timeoutMs` keeps it, too.
 */
export const ANSWERED = 'xstate.ask.answered';
const DEADLINE_ID = 'deadline';
/** Begins the id of the question, and that of no other question. */
const ID_PREFIX = '?';

const wrapped = new WeakSet<AnyActorLogic>();

export function wrapAsk({ kind, type, timeoutMs }: Asked): AnyActorLogic {
  const ask = (state: CodeState, scope: AnyActorScope): CodeState => {
    const { key, payload = {} } = fieldsOf(state.input);
    const fault = inputFault(key, payload);
    if (fault !== null) {
      const reason = `in the input of askEntity(${preview(kind)}, ${preview(type)}), ${fault}`;
      return ended(state, { error: new InvalidArgumentError(reason, 'input') });
    }
    const to = new EntityRef({ entities: null }, kind, String(key));
    const host = hostOf(scope);
    host.ask(to, { ...fieldsOf(payload), type }, questionOf(state));
    // After a repair the question is asked anew, and the first one may have left its deadline.
    host.cancel(scope.self, DEADLINE_ID);
    if (timeoutMs !== undefined) {
      const refused = `${to.id} has not answered within ${timeoutMs} ms, and may still run the event`;
      const event = { type: ANSWERED, answer: { refused, reason: 'timeout' } };
      host.schedule(scope.self, { id: DEADLINE_ID, event, delay: timeoutMs });
    }
    return { ...state, asked: to.id };
  };

  const logic: AnyActorLogic = {
    getInitialSnapshot: firstState,
    getPersistedSnapshot: (state) => state,
    restoreSnapshot: (stored) => without(stored, 'step'),
    start: ({ status, asked }: CodeState, scope) => {
      if (status !== 'active' || asked !== undefined) return;
      const host = hostOf(scope);
      // The record has a promise in this place, or a migration has added the invocation.
      if (host.isRestoring) host.goOnAt(scope.self, host.clock.wallNow());
      else tellSelf(scope, { type: GO_ON });
    },
    transition: (state: CodeState, event, scope) => {
      if (state.status !== 'active') return state;
      hostOf(scope).touch();
      if (event.type === STOP_EVENT) return { ...state, status: 'stopped', input: undefined };
      if (event.type === GO_ON) return ask(state, scope);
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

function resultOf({ asked = '' }: CodeState, answer: Answer) {
  if ('value' in answer) return { output: answer.value };
  const reason = isEntityErrorReason(answer.reason) ? answer.reason : 'not_storable';
  // Otherwise the receiver has taken the event, and then failed to answer or passed it on.
  const known = answer.by === asked ? 'no' : 'yes';
  const delivered = reason === 'timeout' ? 'maybe' : known;
  const cause = new Error(answer.refused);
  return { error: new EntityError(asked, reason, delivered, { cause }) };
}

/** The number at the end of the key is unique in one life of the entity. */
function questionOf({ key }: CodeState): string {
  return ID_PREFIX + key.slice(key.lastIndexOf('#') + 1);
}

/** Whether an invocation has asked the question, and no program. */
export function isOfInvocation(id: string): boolean {
  return id.startsWith(ID_PREFIX);
}

export function isAsking(actor: AnyActorRef): boolean {
  const logic = logicOf(actor);
  return logic !== undefined && wrapped.has(logic);
}

/** Whether the actor is the invocation that has asked the question. */
export function awaitsAnswer(actor: AnyActorRef, id: string): boolean {
  return isAsking(actor) && questionOf(actor.getSnapshot()) === id;
}

export function giveAnswer(actor: AnyActorRef, answer: Answer): void {
  const event = { type: ANSWERED, answer };
  relay(actor.system, actor, actor, event);
}
