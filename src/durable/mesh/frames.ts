/** Messages between the entities of nodes: arrays, whose positions later releases may add to. */
import type { Delivered } from '../../errors/actors.ts';
import { EntityError, isEntityErrorReason } from '../../errors/durable.ts';
import { isRepairable } from '../entity/outcome.ts';

export const FRAME = { request: 1, answer: 2, ownership: 3 } as const;
/**
 * `ask`: the event gets `replyTo`. `once`: the same, and the id is the user's. `send`: the answer
 * only says that the event is stored.
 */
export type AskMode = 'ask' | 'once' | 'send';

/** What is asked of the node that serves an entity. */
export type EntityRequest =
  | {
      readonly type: 'ask';
      readonly event: unknown;
      /** The same in each repetition. */
      readonly id: string;
      readonly mode: AskMode;
      readonly timeoutMs: number;
      /** Earlier ids that need not be remembered any more. */
      readonly acknowledged: readonly string[];
      /** From the record of an entity, which repeats the event until it has arrived. */
      readonly isStored: boolean;
      /** W3C `traceparent` of an event that belongs to a trace. */
      readonly trace?: string | undefined;
    }
  | { readonly type: 'read' }
  /** The next state after the one with the tag. */
  | { readonly type: 'next'; readonly tag: number | null }
  | { readonly type: 'retry' }
  | { readonly type: 'forget' };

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
}

/** What the node answers. */
export type EntityAnswer =
  | { readonly type: 'answer'; readonly value: unknown }
  | { readonly type: 'state'; readonly tag: number | null; readonly state: unknown }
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

/** The asker sends what a record holds again after these failures. Any other failure is final. */
export function isRepeated(request: EntityRequest, answer: EntityAnswer): boolean {
  const isStored = request.type === 'ask' && request.isStored;
  return isStored && answer.type === 'failed' && isRepairable(answer.reason);
}

/** The error of an event for the entity `kind/key`. */
export function errorOf(
  entity: string,
  { reason, delivered, error }: Extract<EntityAnswer, { type: 'failed' }>,
): EntityError {
  const known = isEntityErrorReason(reason) ? reason : 'threw';
  return new EntityError(entity, known, readDelivered(delivered), { cause: error });
}

function readDelivered(text: string): Delivered {
  return text === 'no' || text === 'yes' ? text : 'maybe';
}

/** `from`: the number of the endpoint that waits for the answer. */
export function writeRequest(
  from: number,
  number: number,
  { kind, key, epoch, sequence, request }: RequestFrame,
): readonly unknown[] {
  const { channel, turn, place } = sequence;
  const { type } = request;
  const wire: unknown[] = [FRAME.request, from, number, kind, key, epoch, channel, turn, place];
  wire.push(type);
  if (type === 'next') wire.push(request.tag);
  if (type !== 'ask') return wire;
  const { event, id, mode, timeoutMs, acknowledged, isStored, trace } = request;
  wire.push(event, id, mode, Math.ceil(timeoutMs), acknowledged, isStored);
  if (trace !== undefined) wire.push(trace);
  return wire;
}

/** Null for a request of a later release, which this one refuses. */
export function readRequest(wire: readonly unknown[]): RequestFrame | null {
  const [, , , kind, key, epoch, channel, turn, place, type, ...content] = wire;
  if (typeof kind !== 'string' || typeof key !== 'string') return null;
  if (!isWhole(epoch) || !isWhole(channel) || !isWhole(turn) || !isWhole(place)) return null;
  const request = readContent(type, content);
  return request && { kind, key, epoch, sequence: { channel, turn, place }, request };
}

function readContent(type: unknown, content: readonly unknown[]): EntityRequest | null {
  const [first, id, mode, timeoutMs, acknowledged, isStored, trace] = content;
  switch (type) {
    case 'ask': {
      if (typeof id !== 'string' || typeof timeoutMs !== 'number' || !isMode(mode)) return null;
      return {
        type,
        event: first,
        id,
        mode,
        timeoutMs,
        acknowledged: Array.isArray(acknowledged) ? acknowledged.filter(isText) : [],
        isStored: isStored === true,
        trace: isText(trace) ? trace : undefined,
      };
    }
    case 'next':
      return { type, tag: typeof first === 'number' ? first : null };
    case 'read':
    case 'retry':
    case 'forget':
      return { type };
    default:
      return null;
  }
}

export function writeAnswer(number: number, answer: EntityAnswer): readonly unknown[] {
  const { type } = answer;
  switch (type) {
    case 'answer':
      return [FRAME.answer, number, type, answer.value];
    case 'state':
      return [FRAME.answer, number, type, answer.tag, answer.state];
    case 'moved':
      return [FRAME.answer, number, type, answer.node, answer.epoch, answer.mayHaveRun === true];
    case 'failed':
      return [FRAME.answer, number, type, answer.reason, answer.delivered, answer.error];
  }
}

export function readAnswer([, , type, first, second, third]: readonly unknown[]): EntityAnswer {
  switch (type) {
    case 'answer':
      return { type, value: first };
    case 'state':
      return { type, tag: typeof first === 'number' ? first : null, state: second };
    case 'failed':
      return { type, reason: String(first), delivered: String(second), error: third };
    default: {
      const epoch = typeof second === 'number' ? second : 0;
      const node = isText(first) ? first : null;
      return { type: 'moved', node, epoch, mayHaveRun: third === true };
    }
  }
}

function isMode(value: unknown): value is AskMode {
  return value === 'ask' || value === 'once' || value === 'send';
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}
