/** Creates the `replyTo` objects of an entity, and turns what they receive into stored replies. */
import type { AnyActorRef } from 'xstate';
import type { EntityRef } from '../../actors/refs/entity-ref.ts';
import { NotStorableError } from '../../errors/durable.ts';
import { fieldsOf } from '../../fields.ts';
import type { Clock } from '../../ports.ts';
import type { StoredRequest } from '../record/entity-record.ts';
import type { Ask, Asks, Reply } from './asks.ts';
import { type AnswerHost, EntityReplyTo } from './logic/entity-reply-to.ts';
import { outward } from './logic/outward.ts';
import type { NestedRequests } from './nested-requests.ts';
import type { RecordForm } from './record-form.ts';

export interface RepliesHost {
  /** The entity's own reference, which replaces its root actor in replies. */
  readonly self: EntityRef;
  readonly form: RecordForm;
  readonly clock: Clock;
  /**
   * How long another entity or actor may take to reply, after this entity has passed a request's
   * `replyTo` on to it.
   */
  readonly delegationMs: number;
  /**
   * Called when the machine has passed a request's `replyTo` to an actor outside the entity. That
   * actor may reply until the wall-clock time `until`.
   */
  delegated(replyTo: EntityReplyTo, until: number): void;
  /**
   * Called when an actor outside the entity replies to a request that was passed on to it. The
   * reply goes through the entity's queue, since this execution may have been discarded by then.
   */
  answered(id: string, reply: Reply): void;
}

/** The members of `Execution` that replies use. */
interface Execution {
  readonly root: AnyActorRef;
  readonly asks: Asks;
  readonly nested: NestedRequests;
  markDirty(): void;
}

export class Replies implements AnswerHost {
  readonly #execution: Execution;
  readonly #host: RepliesHost;

  constructor(execution: Execution, host: RepliesHost) {
    this.#execution = execution;
    this.#host = host;
  }

  replyTo(request: StoredRequest): EntityReplyTo {
    return new EntityReplyTo(request, this);
  }

  /** Decodes a message's event, and binds each `replyTo` to this entity. @throws MalformedError */
  readEvent(bytes: Uint8Array): unknown {
    const { nested } = this.#execution;
    const replyTo = (request: StoredRequest) => {
      nested.add(request);
      return this.replyTo(request);
    };
    const event = this.#host.form.readEvent(bytes, { locate: () => null, replyTo });
    const own = fieldsOf(event).replyTo;
    if (own instanceof EntityReplyTo) nested.settle(own.request.id);
    return event;
  }

  /** Encodes the output of the finished machine as a reply. */
  output(): Reply {
    return this.#replyOf(this.#execution.root.getSnapshot().output);
  }

  /** Sets the reply of a request. The first reply wins. */
  close(ask: Ask, reply: Reply): void {
    if (ask.answer !== null) return;
    this.#execution.asks.close(ask, reply);
    this.#execution.markDirty();
  }

  answer(request: StoredRequest, value: unknown, isDelegated: boolean): void {
    const { asks, nested } = this.#execution;
    const { id, back } = request;
    nested.answer(request);
    const ask = asks.get(id);
    if (ask?.answer) return;
    const reply = this.#replyOf(value);
    if (isDelegated) this.#host.answered(id, reply);
    else if (ask) this.close(ask, reply);
    // This entity does not track the request in `asks`. Either the `replyTo` arrived nested in an
    // event, as in `event.order.replyTo`, or the request has already been forwarded. Add the
    // request now, so that the next write sends the reply.
    else if (back) this.close(asks.begin({ id, print: null, until: 0, back }), reply);
  }

  delegate(replyTo: EntityReplyTo): boolean {
    const { asks, nested } = this.#execution;
    const { id, back } = replyTo.request;
    nested.settle(id);
    const until = this.#host.clock.wallNow() + this.#host.delegationMs;
    const ask = asks.get(id) ?? (back && asks.begin({ id, print: null, until, back }));
    if (!ask || ask.answer !== null) return false;
    ask.isLent = true;
    this.#host.delegated(replyTo, ask.until);
    return true;
  }

  #replyOf(value: unknown): Reply {
    const { form, self } = this.#host;
    if (typeof value !== 'object' || value === null) return form.reply({ value });
    try {
      return form.reply({ value: outward(value, this.#execution.root, self) });
    } catch (error) {
      if (error instanceof NotStorableError) return form.reply({ refused: error.message });
      throw error;
    }
  }
}
