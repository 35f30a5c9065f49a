/** Encodes the body of an inbox row: an event, a creation, or the reply to a request. */
import { UnreadableRecordError } from '../../errors/durable.ts';
import type { ReturnAddress } from './entity-record.ts';
import { NOTHING_FOREIGN } from './envelope.ts';
import { RecordCodec } from './record-codec.ts';

export interface EventMessage {
  /**
   * `event` delivers the event to the machine. `create` creates the entity: its event only carries
   * the `input`, and never reaches the machine. `replace` is a `create` that may replace a finished
   * entity.
   */
  readonly type: 'event' | 'create' | 'replace';
  /**
   * The sender, as shown in the receiver's history: `kind/key` if an entity sent the event, or the
   * option `by` if the application called `post()`. Null if the sender is unnamed, which is stored
   * as an empty string.
   */
  readonly from: string | null;
  /** The event, as `RecordForm` encodes it. */
  readonly event: Uint8Array;
  /**
   * Where to send the reply, or null if none is expected. It is set if the event has a `replyTo`,
   * as when one entity asks another, or forwards such a request.
   */
  readonly back: ReturnAddress | null;
  /** The trace that the event belongs to, as a W3C `traceparent`; null if none. */
  readonly trace: string | null;
  /**
   * Set if this is a deferred event (`meta.defer`) that the entity has refused. Only an inbox row
   * can become a dead letter, so the entity sends such an event to its own inbox. The value is the
   * id of the `RefusedEvent` in the entity's record, which holds the reason.
   *
   * In an event that waits in a queue (`deferred-queue.ts`), it is the entity's generation id.
   */
  readonly deferredId?: string;
  /**
   * Only for a deferred event that waits in the store (`deferred-queue.ts`): when its original
   * inbox row was stored, for `receivedAt()`.
   */
  readonly storedAt?: number | undefined;
  /**
   * Set if the creation of a child was refused, and the parent has sent the message back because it
   * no longer waits for that child (see `refused-creations.ts`).
   */
  readonly refusal?: readonly [reason: string, error: string];
}

/**
 * An extra part of the reply that tells a parent entity that the creation of its child was refused.
 *
 * A refused message normally becomes a dead letter, which an operator can resend. This creation has
 * not become one, because the parent may handle the error and try again, and a resend would then
 * create a second child. See `entity/batch/refused-creations.ts`.
 */
export interface RefusedCreation {
  /**
   * The message that requested the child. If the parent has stopped waiting for the child, it sends
   * this message back, which then becomes a dead letter after all. The parent does not do that if
   * an operator has ended its wait.
   *
   * It is null if the child is one that gets cancelled when its parent stops waiting. There is then
   * no reason to resend the creation, so a parent that has stopped waiting only logs the refusal.
   */
  readonly body: Uint8Array | null;
}

export type Message =
  | EventMessage
  | {
      readonly type: 'answer';
      /**
       * The generation id of the entity that sent the request. If that entity has been deleted and
       * created again, the new entity has another generation id, and drops the reply.
       */
      readonly generation: string;
      readonly id: string;
      readonly answer: Uint8Array;
      readonly creation?: RefusedCreation | undefined;
    };

/**
 * A message for the inbox of the entity with this `kind` and `key`. If `once` is set, the receiver
 * drops later messages with the same value as duplicates.
 */
export interface Outgoing {
  readonly kind: string;
  readonly key: string;
  readonly once: string | null;
  readonly body: Uint8Array;
  /** True if the message asks for the creation of the entity. This is not stored. */
  readonly isCreation?: boolean;
}

const codec = new RecordCodec(NOTHING_FOREIGN);

/**
 * The encoded types of the messages that create an entity. In a body, the type follows the one byte
 * of the array's header, so a store can recognize a creation without decoding it.
 */
export const CREATION_TYPES = ['create', 'replace'].map((type) => Buffer.from(codec.write(type)));

export function isCreationBody(body: Uint8Array): boolean {
  return CREATION_TYPES.some((type) => type.equals(body.subarray(1, 1 + type.length)));
}

export function writeMessage(message: Message): Uint8Array {
  if (message.type === 'answer') {
    const { type, generation, id, answer, creation } = message;
    return codec.write([type, generation, id, answer, ...(creation ? [creation.body] : [])]);
  }
  const { type, from, event, back, trace, deferredId, storedAt, refusal } = message;
  const parts = [type, from ?? '', event, back && addressParts(back), trace];
  const optional = [deferredId ?? null, storedAt ?? null, refusal ?? null];
  const count = optional.findLastIndex((part) => part !== null) + 1;
  return codec.write([...parts, ...optional.slice(0, count)]);
}

export function answerTo(
  { kind, key, life, id }: ReturnAddress,
  answer: Uint8Array,
  creation?: RefusedCreation,
): Outgoing {
  return {
    kind,
    key,
    once: null,
    body: writeMessage({ type: 'answer', generation: life, id, answer, creation }),
  };
}

/**
 * Decodes the body of an inbox row. It validates the bytes, since anyone with access to the tables
 * may have written them.
 *
 * @throws UnreadableRecordError
 */
export function readMessage(body: Uint8Array): Message {
  const [type, first, second, third, fourth, fifth, storedAt, refusal] = partsIn(body);
  const isEvent = type === 'event' || type === 'create' || type === 'replace';
  if (isEvent && typeof first === 'string' && second instanceof Uint8Array) {
    const trace = typeof fourth === 'string' ? fourth : null;
    const message = { from: first || null, event: second, back: addressIn(third), trace };
    const [reason, error]: readonly unknown[] = Array.isArray(refusal) ? refusal : [];
    const isReturned = typeof reason === 'string' && typeof error === 'string';
    return {
      type,
      ...message,
      ...(typeof fifth === 'string' && { deferredId: fifth }),
      ...(typeof storedAt === 'number' && { storedAt }),
      ...(isReturned && { refusal: [reason, error] as const }),
    };
  }
  const isAnswer = type === 'answer' && typeof first === 'string' && typeof second === 'string';
  if (isAnswer && third instanceof Uint8Array) {
    const isCreation = fourth === null || fourth instanceof Uint8Array;
    const reply = { type, generation: first, id: second, answer: third } as const;
    return isCreation ? { ...reply, creation: { body: fourth } } : reply;
  }
  throw new UnreadableRecordError(
    'the body of a row in its inbox is not a message of this release',
  );
}

function partsIn(body: Uint8Array): readonly unknown[] {
  try {
    const parts = codec.read(body);
    return Array.isArray(parts) ? parts : [];
  } catch {
    return [];
  }
}

export function addressParts({ kind, key, life, id }: ReturnAddress): readonly string[] {
  return [kind, key, life, id];
}

export function addressIn(parts: unknown): ReturnAddress | null {
  if (!Array.isArray(parts) || !parts.every((part) => typeof part === 'string')) return null;
  const [kind, key, life, id] = parts;
  return kind && key && life && id ? { kind, key, life, id } : null;
}
