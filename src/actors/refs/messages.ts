/** Types for an actor's messages and replies, inferred from its behavior. */
import type { AnyActorLogic, EventFromLogic } from 'xstate';
import type { ReplyTo } from '../association/reply-to.ts';
import type { Server } from './behavior.ts';

/** These symbols exist as types only. */
declare const ANSWER: unique symbol;
declare const CALL: unique symbol;

/**
 * A message type tagged with the type of its reply. Every `TMessage` is assignable to it. Types
 * like `unknown` and `object` are not tagged, since that would make every value unassignable.
 */
type Answered<TMessage, TReply> = unknown extends TMessage
  ? TMessage
  : TMessage extends null | undefined
    ? TMessage
    : object extends TMessage
      ? TMessage
      : TMessage & { readonly [ANSWER]?: () => TReply };

/** A call of a server. No value has this type, so only `ask` accepts the message inside. */
interface Call<TMessage, TReply> {
  readonly [CALL]: TMessage;
  readonly [ANSWER]?: () => TReply;
}

type Nothing = ReturnType<() => void>;

/** A function that returns nothing replies through `replyTo`, or not at all. */
type Returning<TMessage, TResult> = [TResult] extends [Nothing]
  ? TMessage
  : Answered<TMessage, TResult>;

/**
 * The messages that a behavior accepts. For a function or a `Server`, this type includes the types
 * of the replies.
 */
export type MessageOf<TBehavior> = TBehavior extends AnyActorLogic
  ? EventFromLogic<TBehavior>
  : TBehavior extends Server<infer _State, infer TCall, infer TCast>
    ? Call<TCall, FirstOf<Awaited<ReturnType<TBehavior['handleCall']>>>> | TCast
    : TBehavior extends (message: infer TMessage, ...rest: never[]) => infer TResult
      ? Returning<TMessage, Awaited<TResult>>
      : never;

type FirstOf<TList> = TList extends readonly [infer TFirst, unknown] ? TFirst : unknown;

/**
 * A message for `ask`, without `replyTo`, which is added on delivery. For a `Server` behavior, it
 * is a message that `handleCall` takes.
 */
export type Question<TMessage> = [Called<TMessage>] extends [never]
  ? WithoutReplyTo<TMessage>
  : Called<TMessage>;

type Called<TMessage> = TMessage extends { readonly [CALL]: infer TCall } ? TCall : never;

type WithoutReplyTo<TMessage> = TMessage extends { readonly replyTo?: unknown }
  ? Omit<TMessage, 'replyTo'>
  : TMessage;

/**
 * The reply to an ask: the result of the behavior, or the type that the message's `replyTo`
 * declares. The first condition of this type is true only for `any`. TypeScript substitutes `any`
 * when it compares reference types, so that condition makes every reference assignable to
 * `Ref<unknown>`.
 */
export type Answer<TMessage, TQuestion> = TQuestion extends typeof ANSWER
  ? unknown
  : [Returned<TMessage>] extends [never]
    ? Replied<TMessage, TQuestion>
    : Returned<TMessage>;

type Returned<TMessage> = TMessage extends unknown
  ? typeof ANSWER extends keyof TMessage
    ? NonNullable<TMessage[typeof ANSWER]> extends () => infer TReply
      ? TReply
      : never
    : never
  : never;

type Replied<TMessage, TQuestion> = TQuestion extends { readonly type: infer TType }
  ? Extract<TMessage, { readonly type: TType }> extends { readonly replyTo?: infer TReplyTo }
    ? NonNullable<TReplyTo> extends ReplyTo<infer TReply>
      ? TReply
      : unknown
    : unknown
  : unknown;
