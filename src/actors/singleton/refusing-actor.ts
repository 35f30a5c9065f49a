/**
 * A machine whose state must outlive a malformed message. If it throws on an event from outside,
 * only that event fails. Any other error still ends it, because nobody would repeat the result of
 * a child or a delay, so the machine would wait forever.
 */
import type {
  AnyActor,
  AnyActorLogic,
  AnyActorScope,
  EventObject,
  ExecutableActionObject,
} from 'xstate';
import { copyOfMessage } from '../../codec/copy.ts';
import { replaceLogic } from '../../xstate/actors.ts';
import { extended } from '../../xstate/machine-rules.ts';
import { resetSystemIds } from '../../xstate/systems.ts';
import type { ActorHost } from '../association/actor-table.ts';
import type { ReplyTo, Sender } from '../association/reply-to.ts';
import { pathsBelow } from '../moving/own-actors.ts';
import { replyOf } from '../refs/reply.ts';
import { LogicActor } from '../running/logic-actor.ts';

type Transition = AnyActorLogic['transition'];

export class RefusingActor extends LogicActor {
  readonly #host: ActorHost;
  /** Fails the event that is being delivered. Null once its transition has begun. */
  #refuse: ((error: unknown) => void) | null = null;
  /** The scope of such a transition, which holds its replies and XState's own effects back. */
  #holding: AnyActorScope | undefined;
  #replies: (() => void)[] = [];
  #effects: (() => void)[] = [];

  constructor(actor: AnyActor, host: ActorHost) {
    super(actor, host);
    this.#host = host;
    const { logic } = actor;
    const transition: Transition = (before, event, scope) =>
      this.#transition(logic, before, event, scope);
    replaceLogic(actor, extended(logic, { transition }));
  }

  override receive(message: unknown, from: Sender): void {
    this.#refuse = (error) => {
      this.#host.logException?.({ error, message, isSent: true });
      this.#host.deadLetter('threw', message, from, error);
    };
    super.receive(message, from);
    this.#refuse = null;
  }

  override receiveAsk(message: unknown, replyTo: ReplyTo): void {
    this.#refuse = (error) => {
      this.#host.logException?.({ error, message, isSent: false });
      replyTo.fail('failed', 'yes', error);
    };
    super.receiveAsk(message, replyTo);
    this.#refuse = null;
  }

  #transition(
    logic: AnyActorLogic,
    before: unknown,
    event: EventObject,
    scope: AnyActorScope,
  ): unknown {
    const refuse = this.#refuse;
    if (refuse === null) return logic.transition(before, event, scope);
    this.#refuse = null;
    this.#holding ??= {
      ...scope,
      defer: (effect) => this.#effects.push(effect),
      actionExecutor: (action) => this.#execute(action, scope),
    };
    try {
      const after: unknown = logic.transition(before, event, this.#holding);
      this.#replies.forEach(call);
      if (this.#effects.length > 0) for (const effect of this.#effects) scope.defer(effect);
      return after;
    } catch (error) {
      const actors = [...pathsBelow(this.actor)].map(([each]) => each);
      resetSystemIds(scope.system, actors);
      refuse(error);
      return before;
    } finally {
      this.#replies = [];
      this.#effects = [];
    }
  }

  /** Other actions run at once, as in XState, because a later `assign` may depend on them. */
  #execute(action: ExecutableActionObject, scope: AnyActorScope): void {
    // A later action may change the value of a reply in place, so a copy is held back.
    const send = action.exec && replyOf(action.exec, action.info, copyOfMessage);
    if (send) this.#replies.push(send);
    else scope.actionExecutor(action);
  }
}

function call(run: () => void): void {
  run();
}
