/**
 * Tracks nested requests. A request from `askEntity` normally arrives with its reply address in
 * `event.replyTo`. It is nested if another entity has passed that address on in a different field,
 * such as `event.order.replyTo`.
 *
 * A nested request gets no automatic reply, since other entities may hold the same `replyTo`. If
 * this entity discards the `replyTo` without answering, it warns, because the caller may have no
 * timeout and wait forever.
 */
import { NotDurableError } from '../../errors/machines.ts';
import { preview } from '../../errors.ts';
import type { EntityRecord, StoredRequest } from '../record/entity-record.ts';
import { type Held, HOLDER } from './asks.ts';
import { isOfInvocation } from './logic/ask-logic.ts';

export class NestedRequests {
  /**
   * True if, since it was loaded, the entity has discarded a nested `replyTo` (such as
   * `event.order.replyTo`) without replying.
   */
  hasDropped = false;
  /** The calling entities as `kind/key`, by request id. */
  #callers: Map<string, string> | null;
  #answered: WeakSet<StoredRequest> | null = null;

  constructor(stored: EntityRecord['nested']) {
    this.#callers = stored ? new Map(stored) : null;
  }

  add({ id, back }: StoredRequest): void {
    if (back === null || !isOfInvocation(back.id)) return;
    this.#callers ??= new Map();
    this.#callers.set(id, `${back.kind}/${back.key}`);
  }

  /** Stops tracking a request that was answered, refused or forwarded. */
  settle(id: string): void {
    this.#callers?.delete(id);
  }

  answer(request: StoredRequest): void {
    this.settle(request.id);
    if (request.back === null || !isOfInvocation(request.back.id)) return;
    this.#answered ??= new WeakSet();
    this.#answered.add(request);
  }

  /** Whether the entity has replied to this `askEntity` request since it was loaded. */
  isAnswered(request: StoredRequest): boolean {
    return this.#answered?.has(request) === true;
  }

  /**
   * Returns the pending nested requests to store in a record. It drops, with a warning, those that
   * the entity cannot answer any more. That is so if the machine has discarded the request's
   * `replyTo`, or has finished and has no pending effect that holds the `replyTo`.
   */
  store(held: Held, isFinished: boolean, warn: (error: unknown) => void): EntityRecord['nested'] {
    if (this.#callers === null) return undefined;
    for (const [id, caller] of this.#callers) {
      const holder = held.get(id);
      if (holder !== undefined && !(isFinished && holder === HOLDER.state)) continue;
      this.#callers.delete(id);
      this.hasDropped = true;
      const what = `The replyTo of an askEntity of ${preview(caller)} arrived in a field that is not named replyTo, and is dropped without an answer, so the calling entity waits forever unless another entity answers`;
      warn(
        new NotDurableError(
          what,
          'Forward it in a field named `replyTo`, reply to it, or omit it.',
        ),
      );
    }
    return [...this.#callers];
  }
}
