/** Messages between the entities of nodes: arrays, whose positions later releases may add to. */

import type { Delivered } from '../../errors/actors.ts';
import {
  EntityError,
  InvalidEntityOptionError,
  isEntityErrorReason,
} from '../../errors/durable.ts';
import { fieldsOf, isPlain } from '../../fields.ts';
import { DURABLE } from '../../limits.ts';
import type { Expectation } from '../entity/expectation.ts';
import { isRepairable } from '../entity/outcome.ts';
import type { AdminCommand } from '../entity/queue.ts';
import type { ShownDelay, ShownState } from '../entity/shown-state.ts';
import { isOnce } from '../record/request-id.ts';

export const FRAME = { request: 1, answer: 2, ownership: 3, notice: 4, nudge: 5 } as const;
/**
 * `ask`: the event gets `replyTo`. `once`: the same, and the id is the user's. `send`: the answer
 * only says that the event is stored. `create`: the event has the `input` of a new entity.
 */
export type AskMode = 'ask' | 'once' | 'send' | 'create';

/** No state has this tag, so the state after it is the present one. */
export const NO_TAG = -1;

/** What is asked of the node that serves an entity. */
export type EntityRequest =
  | {
      readonly type: 'ask';
      readonly event: unknown;
      /** The same in each repetition. */
      readonly id: string;
      /** The same. With a `once`, it tells this call from others with that `id`. */
      readonly callId: string;
      readonly mode: AskMode;
      /** Earlier ids that need not be remembered any more. */
      readonly acknowledged: readonly string[];
      /** From a record of format 1, whose node repeats the event until it has arrived. */
      readonly isStored: boolean;
      /** W3C `traceparent` of an event that belongs to a trace. */
      readonly trace?: string | undefined;
      /** Who has caused the event, for the history. */
      readonly by?: string | undefined;
      /** See `LiveKind.ask`. */
      readonly expect?: Expectation | undefined;
    }
  | { readonly type: 'read' }
  /** The next state after the one with the tag. */
  | { readonly type: 'next'; readonly tag: number | null }
  /** The end of the entity. It travels as a `next` with a flag, which earlier releases skip. */
  | { readonly type: 'result'; readonly tag: number | null }
  /** `id`: the same in each repetition. Null from a release that gives none. */
  | (AdminCommand & { readonly id: string | null })
  | RelayRequest
  | QueryRequest;

/** See `queries.ts`. */
export interface QueryRequest {
  readonly type: 'query';
  readonly name: string;
  readonly args: unknown;
}

/** A part of a batch of messages from another store. Without bytes, it asks for the store's id. */
export interface RelayRequest {
  readonly type: 'relay';
  /** The origin of the batch, or else the id of the sending store. */
  readonly source: string;
  /** The bytes of the batch before this part, and of the whole. */
  readonly offset: number;
  readonly total: number;
  readonly bytes: Uint8Array;
}

/** The order in which an asker has sent its requests for one entity. */
export interface Sequence {
  /** Of the asker's node. */
  readonly channel: number;
  /** Grows when requests have come back, and when the channel leads to another node. */
  readonly turn: number;
  /** Counts the requests of the turn. */
  readonly place: number;
}

export interface RequestFrame {
  readonly kind: string;
  readonly key: string;
  /** The newest epoch of the entity's shard that the asker knows. */
  readonly epoch: number;
  readonly sequence: Sequence;
  readonly request: EntityRequest;
  /** The asker waits so long from now on. */
  readonly timeoutMs: number;
  /** Another node, or an earlier link, may have had the request. */
  readonly isRepeated: boolean;
}

/** What the node answers. */
export type EntityAnswer =
  | {
      readonly type: 'answer';
      readonly value: unknown;
      /** Of a query, and stored nowhere. The field does not travel. */
      readonly isResult?: boolean;
      /** For an ask with an expectation: the stored state that has the event. */
      readonly after?: ShownState | undefined;
    }
  | ShownState
  /** Ask the node that is named; null: ask again soon. */
  | {
      readonly type: 'moved';
      readonly node: string | null;
      readonly epoch: number;
      /** The event may be in the last record of the node that answers. */
      readonly mayHaveRun?: boolean | undefined;
    }
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly delivered: string;
      readonly error: unknown;
    };

/** A node of format 1 sends its message again after these failures. Any other one is final. */
export function comesAgain(request: EntityRequest, answer: EntityAnswer): boolean {
  const isStored = request.type === 'ask' && request.isStored;
  return isStored && answer.type === 'failed' && isRepairable(answer.reason);
}

/** The error of an event for the entity `kind/key`, or of the call that `subject` names. */
export function errorOf(
  entity: string,
  { reason, delivered, error }: Extract<EntityAnswer, { type: 'failed' }>,
  options: { readonly isRepeatable: boolean; readonly subject?: string | undefined },
): EntityError | InvalidEntityOptionError {
  if (reason === 'option') return new InvalidEntityOptionError(String(error));
  const known = isEntityErrorReason(reason) ? reason : 'threw';
  return new EntityError(entity, known, readDelivered(delivered), { cause: error, ...options });
}

export function readDelivered(text: unknown): Delivered {
  return text === 'no' || text === 'yes' ? text : 'maybe';
}

/** `from`: the number of the endpoint that waits for the answer. */
export function writeRequest(
  from: number,
  number: number,
  { kind, key, epoch, sequence, request, timeoutMs, isRepeated }: RequestFrame,
): readonly unknown[] {
  const { channel, turn, place } = sequence;
  const wire: unknown[] = [FRAME.request, from, number, kind, key, epoch, channel, turn, place];
  wire.push(wireTypeOf(request));
  switch (request.type) {
    case 'ask':
      wire.push(request.event, request.id, request.mode, timeoutMs, request.acknowledged, false);
      if (isOnce(request.id) || request.by !== undefined || request.expect !== undefined) {
        wire.push(request.trace ?? null, isRepeated, request.callId, request.by ?? null);
        if (request.expect !== undefined) wire.push(request.expect);
      } else if (request.trace !== undefined || isRepeated) {
        wire.push(request.trace ?? null, isRepeated);
      }
      break;
    case 'query':
      wire.push(request.args, request.name);
      break;
    case 'next':
      wire.push(request.tag);
      break;
    case 'result':
      wire.push(request.tag, true);
      break;
    case 'retry':
      wire.push(request.repair ?? null, request.id, request.restarts || null, timeoutMs);
      break;
    case 'forget':
      wire.push(null, request.id, null, timeoutMs);
      break;
    case 'relay':
      wire.push(request.bytes, request.source, request.offset, request.total);
  }
  return wire;
}

/** A node that would skip a part of the request does not know its type, and refuses it. */
function wireTypeOf(request: EntityRequest): string {
  if (request.type === 'result') return 'next';
  if (request.type === 'ask' && request.expect !== undefined) return 'askIf';
  if (request.type === 'retry' && request.repair) return 'repair';
  if (request.type === 'retry' && request.resetsAttempts) return 'resetAttempts';
  return request.type === 'retry' && request.restarts ? 'restart' : request.type;
}

/** Null for a request of a later release, which this one refuses. */
export function readRequest(wire: readonly unknown[]): RequestFrame | null {
  const [, , , kind, key, epoch, channel, turn, place, type, ...content] = wire;
  if (typeof kind !== 'string' || typeof key !== 'string') return null;
  if (!isWhole(epoch) || !isWhole(channel) || !isWhole(turn) || !isWhole(place)) return null;
  const request = readContent(type, content);
  const timeoutMs = typeof content[3] === 'number' ? content[3] : DURABLE.askMs;
  const sequence = { channel, turn, place };
  return (
    request && { kind, key, epoch, sequence, request, timeoutMs, isRepeated: content[7] === true }
  );
}

function readContent(type: unknown, content: readonly unknown[]): EntityRequest | null {
  const [first, id, third, fourth, acknowledged, isStored, trace, , callId, by, expect] = content;
  switch (type) {
    case 'ask':
    case 'askIf':
      if (!isString(id) || typeof fourth !== 'number' || !isMode(third)) return null;
      return {
        type: 'ask',
        event: first,
        id,
        callId: isString(callId) ? callId : id,
        mode: third,
        acknowledged: Array.isArray(acknowledged) ? acknowledged.filter(isString) : [],
        isStored: isStored === true,
        trace: isString(trace) ? trace : undefined,
        by: isString(by) ? by : undefined,
        expect: type === 'askIf' ? typeof expect === 'object' && (expect ?? false) : undefined,
      };
    case 'query':
      return isString(id) ? { type, name: id, args: first } : null;
    case 'next':
      return { type: id === true ? 'result' : type, tag: typeof first === 'number' ? first : null };
    case 'read':
      return { type };
    case 'retry':
    case 'forget':
      return { type, id: isString(id) ? id : null };
    case 'restart':
      return isString(id) ? { type: 'retry', id, restarts: true } : null;
    case 'resetAttempts':
      if (!isString(id)) return null;
      return { type: 'retry', id, restarts: third === true, resetsAttempts: true };
    case 'repair': {
      const { changes, inputs, newKeys, stamp, by, reveals } = fieldsOf(first);
      if (!isString(id) || !isPlain(changes) || !isPlain(inputs)) return null;
      if (!Array.isArray(newKeys) || !newKeys.every(isString)) return null;
      const repair = {
        changes,
        inputs,
        newKeys,
        stamp: isString(stamp) ? stamp : null,
        by: isString(by) ? by : null,
      };
      return { type: 'retry', id, repair: reveals === true ? { ...repair, reveals } : repair };
    }
    case 'relay':
      if (!(first instanceof Uint8Array && isString(id) && isWhole(third) && isWhole(fourth)))
        return null;
      return { type, source: id, offset: third, total: fourth, bytes: first };
    default:
      return null;
  }
}

export function writeAnswer(number: number, answer: EntityAnswer): readonly unknown[] {
  const { type } = answer;
  switch (type) {
    case 'answer':
      if (!answer.after) return [FRAME.answer, number, type, answer.value];
      return [FRAME.answer, number, type, answer.value, stateParts(answer.after)];
    case 'state':
      return [FRAME.answer, number, type, ...stateParts(answer)];
    case 'moved':
      return [FRAME.answer, number, type, answer.node, answer.epoch, answer.mayHaveRun === true];
    case 'failed':
      return [FRAME.answer, number, type, answer.reason, answer.delivered, answer.error];
  }
}

function stateParts({ tag, state, life, revision, version, delays }: ShownState): unknown[] {
  return [tag, state, life, revision, version, delays];
}

function readState([tag, state, life, revision, version, delays]: readonly unknown[]): ShownState {
  return {
    type: 'state',
    tag: typeof tag === 'number' ? tag : null,
    state,
    life: isString(life) ? life : null,
    revision: isWhole(revision) ? revision : 0,
    version: isWhole(version) ? version : 0,
    delays: Array.isArray(delays) ? delays.filter(isDelay) : [],
    bytes: 0,
  };
}

function isDelay(value: unknown): value is ShownDelay {
  const { name, due } = fieldsOf(value);
  return isString(name) && typeof due === 'number';
}

export function readAnswer(wire: readonly unknown[]): EntityAnswer {
  const [, , type, first, second, third] = wire;
  switch (type) {
    case 'answer':
      return { type, value: first, after: Array.isArray(second) ? readState(second) : undefined };
    case 'state':
      return readState(wire.slice(3));
    case 'failed':
      return { type, reason: String(first), delivered: String(second), error: third };
    default: {
      const epoch = typeof second === 'number' ? second : 0;
      const node = isString(first) ? first : null;
      return { type: 'moved', node, epoch, mayHaveRun: third === true };
    }
  }
}

function isMode(value: unknown): value is AskMode {
  return value === 'ask' || value === 'once' || value === 'send' || value === 'create';
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

export function isString(value: unknown): value is string {
  return typeof value === 'string';
}
