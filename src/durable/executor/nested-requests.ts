/**
 * Tracks nested requests. Such a request comes from an `askEntity`, and its `replyTo` reached this
 * entity in some other field of a message, such as `event.order.replyTo`. It gets no automatic
 * reply, since other entities may hold the same `replyTo`. The entity warns when it drops one,
 * because the caller may have no timeout and wait forever.
 */
import { NotDurableError } from '../../errors/machines.ts';
import { preview } from '../../errors.ts';
import type { EntityRecord, StoredQuestion } from '../record/entity-record.ts';
import { type Held, HOLDER } from './asks.ts';
import { isOfInvocation } from './logic/ask-logic.ts';

export class NestedRequests {
  /** True if this execution has dropped a nested request without replying to it. */
  hasDropped = false;
  /** The calling entities as `kind/key`, by request id. */
  #askers: Map<string, string> | null;
  #answered: WeakSet<StoredQuestion> | null = null;

  constructor(stored: EntityRecord['carried']) {
    this.#askers = stored ? new Map(stored) : null;
  }

  add({ id, back }: StoredQuestion): void {
    if (back === null || !isOfInvocation(back.id)) return;
    this.#askers ??= new Map();
    this.#askers.set(id, `${back.kind}/${back.key}`);
  }

  /** Stops tracking a request that was answered, refused or forwarded. */
  settle(id: string): void {
    this.#askers?.delete(id);
  }

  answer(question: StoredQuestion): void {
    this.settle(question.id);
    if (question.back === null || !isOfInvocation(question.back.id)) return;
    this.#answered ??= new WeakSet();
    this.#answered.add(question);
  }

  /** Whether this execution has replied to that `askEntity` request. */
  isAnswered(question: StoredQuestion): boolean {
    return this.#answered?.has(question) === true;
  }

  /**
   * Returns the pending nested requests to store in a record. It drops, with a warning, those that
   * the entity can no longer answer.
   */
  store(held: Held, isFinished: boolean, warn: (error: unknown) => void): EntityRecord['carried'] {
    if (this.#askers === null) return undefined;
    for (const [id, asker] of this.#askers) {
      const holder = held.get(id);
      if (holder !== undefined && !(isFinished && holder === HOLDER.state)) continue;
      this.#askers.delete(id);
      this.hasDropped = true;
      const what = `The replyTo of an askEntity of ${preview(asker)} came in a field of another name and is dropped without an answer, so the asker waits for ever unless another entity answers`;
      warn(new NotDurableError(what, 'Pass it on as `replyTo`, answer it, or leave it out.'));
    }
    return [...this.#askers];
  }
}
