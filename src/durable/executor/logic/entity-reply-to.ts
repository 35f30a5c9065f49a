import { type Asker, ReplyTo } from '../../../actors/association/reply-to.ts';
import type { StoredRequest } from '../../record/entity-record.ts';

/** Receives the replies that an entity gives to its callers through `event.replyTo`. */
export interface AnswerHost {
  /**
   * Receives a reply. `isDelegated` is true if the machine had passed the `replyTo` to an actor
   * outside the entity. That actor may reply while the entity is busy with other work, so its reply
   * waits its turn in the entity's queue.
   */
  answer(request: StoredRequest, value: unknown, isDelegated: boolean): void;
  /**
   * Called when the machine passes a `replyTo` to an actor outside the entity. Keeps the request
   * open, so that this actor can reply. Returns false if the request is already closed.
   */
  delegate(replyTo: EntityReplyTo): boolean;
}

/**
 * The object that an entity's machine gets as `event.replyTo`. The machine may keep it in its
 * context, where it survives restarts.
 */
export class EntityReplyTo extends ReplyTo {
  readonly request: StoredRequest;
  readonly #host: AnswerHost;
  #isDelegated = false;

  constructor(request: StoredRequest, host: AnswerHost) {
    const reply: Asker['reply'] = (_by, _ask, value) =>
      host.answer(request, value, this.#isDelegated);
    super({ nodeId: request.from, reply, fail: ignore, hold: ignore }, 0, 0, request.timeoutMs);
    this.request = request;
    this.#host = host;
  }

  /**
   * Called when this `replyTo` is passed to an actor that is not an entity, so that this actor can
   * reply. Returns false if the request can no longer get a reply.
   */
  override lend(onClosed: () => void): boolean {
    if (this.isDone || !this.#host.delegate(this)) return false;
    this.#isDelegated = true;
    return super.lend(onClosed);
  }
}

function ignore(): void {}
