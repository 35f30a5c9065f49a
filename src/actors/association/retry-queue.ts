/**
 * Queues messages that must not be dropped, such as the end of an actor, while an outbox is full.
 */
import { OverloadedError } from '../../errors/actors.ts';
import { ReentryError } from '../../node/session/outbox.ts';
import type { Clock } from '../../ports.ts';
import { type Pause, pauseBefore } from '../../support/planned.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import type { Association } from './association.ts';
import type { SystemSend } from './system-messages.ts';

/** The retry interval. A full outbox usually takes longer than this to drain. */
const RETRY_MS = 50;

interface QueuedMessage {
  /** The number of an actor on the peer. */
  readonly target: number;
  readonly message: unknown;
  /** Sent instead if `message` cannot be serialized. */
  readonly fallback: unknown;
}

/** Called for messages that will not be sent: the node is gone, or this node stops. */
type OnDropped = (association: Association, count: number) => void;

export class RetryQueue {
  readonly #onDropped: OnDropped;
  readonly #queues = new Map<Association, QueuedMessage[]>();
  readonly #retry: Pause;

  constructor(clock: Clock, onDropped: OnDropped = () => {}) {
    this.#onDropped = onDropped;
    this.#retry = pauseBefore(() => this.#sendAll(), clock, RETRY_MS);
  }

  /** The number of queued messages. The queue has no limit of its own: callers enforce one. */
  count(association: Association): number {
    return this.#queues.get(association)?.length ?? 0;
  }

  /** Sends to the system actor of the node. Never throws. */
  sendToSystem(
    association: Association,
    message: SystemSend,
    fallback: SystemSend = message,
  ): void {
    this.deliver(association, SYSTEM_ACTOR, message, fallback);
  }

  /** Sends to an actor of the node. Never throws. */
  deliver(
    association: Association,
    target: number,
    message: unknown,
    fallback: unknown = message,
  ): void {
    if (association.isClosed) return;
    const queued = { target, message, fallback };
    const before = this.#queues.get(association);
    if (before) return void before.push(queued);
    if (isDelivered(association, queued)) return;
    this.#queues.set(association, [queued]);
    this.#retry.plan();
  }

  needs(association: Association): boolean {
    return this.count(association) > 0;
  }

  lost(association: Association): void {
    const count = this.count(association);
    this.#queues.delete(association);
    if (count > 0) this.#onDropped(association, count);
  }

  stopped(): void {
    for (const association of [...this.#queues.keys()]) this.lost(association);
    this.#retry.stop();
  }

  #sendAll(): void {
    for (const [association, queue] of this.#queues) {
      const undelivered = queue.findIndex((queued) => !isDelivered(association, queued));
      if (undelivered === -1) this.#queues.delete(association);
      else queue.splice(0, undelivered);
    }
    if (this.#queues.size > 0) this.#retry.plan();
  }
}

/** A message that can never be sent counts as delivered, or the queue would stop here. */
function isDelivered(
  association: Association,
  { target, message, fallback }: QueuedMessage,
): boolean {
  return isSent(association, target, message) ?? isSent(association, target, fallback) ?? true;
}

/**
 * Tries to send a message. Returns false if it can be retried, and null if it is not serializable.
 */
export function isSent(association: Association, target: number, message: unknown): boolean | null {
  try {
    association.send(target, message);
    return true;
  } catch (error) {
    // The outbox is full, or a user's message is being written into it right now.
    const isLater = error instanceof OverloadedError || error instanceof ReentryError;
    return isLater ? false : null;
  }
}
