/** Dead letters: messages that were not delivered, and whose sender gets no error. */
import type { NodeId } from '../membership/node-id.ts';

export type DeadLetterReason =
  /**
   * The reference points to a node that has since stopped or restarted, or that is unknown. Nothing
   * was sent.
   */
  | 'node_down'
  /**
   * The message was still queued when the node was lost, or it was lost while the link was being
   * replaced. In the second case the receiver reports the loss, and `count` includes all lost
   * messages, and not only those for actors.
   */
  | 'lost'
  /** The actor no longer exists. */
  | 'no_actor'
  /** The actor ended before it handled the message. */
  | 'stopped'
  /** The actor's mailbox is full. See `limits.maxMailbox`. */
  | 'mailbox_full'
  /** A machine takes events only: objects with a `type`. */
  | 'not_an_event'
  /** The actor is about to restart. */
  | 'restarting'
  /** The schema of the behavior refused the message: see `error`. */
  | 'invalid'
  /** The actor threw while it handled the message: see `error`. */
  | 'threw'
  /**
   * The send queue was full. This applies to replies and to a machine's `sendTo`, which cannot
   * throw as `send` does.
   */
  | 'overloaded'
  /** An event for an entity failed: see `error`. */
  | 'entity'
  /** A message sent by `sendTo` holds a value that cannot be serialized: see `error`. */
  | 'not_serializable';

export interface DeadLetter {
  /**
   * The target actor's reference as a string. For the reason `lost`, it identifies only the
   * target's node and process.
   */
  readonly target: string;
  /** The sending node. */
  readonly from: NodeId;
  readonly reason: DeadLetterReason;
  /**
   * The message's type, without its content: the `type` of an event (up to 100 characters), or else
   * the result of `typeof`. Null for reason `lost`.
   */
  readonly message: string | null;
  /**
   * The number of messages. It is greater than 1 only for the reason `lost`, because lost messages
   * are reported together.
   */
  readonly count: number;
  /** The error that the actor threw, or the error that explains why the message was refused. */
  readonly error?: unknown;
}

/**
 * The events of entities' dead letters, so that the default log can hide the secrets in an error.
 * They are kept apart from the letters, which must not show the content of a message.
 */
export const LETTER_EVENTS = new WeakMap<DeadLetter, unknown>();

/**
 * The most characters of a type that are reported: enough to identify it, too few to leak content.
 */
const MAX_TYPE_LENGTH = 100;

/** The kind of a message, for `DeadLetter.message`. Never throws, whatever its getters do. */
export function kindOf(message: unknown): string {
  if (message === null) return 'null';
  if (typeof message !== 'object') return typeof message;
  try {
    const type: unknown = Reflect.get(message, 'type');
    if (typeof type === 'string') return type.slice(0, MAX_TYPE_LENGTH);
    return Array.isArray(message) ? 'array' : 'object';
  } catch {
    return 'object';
  }
}
