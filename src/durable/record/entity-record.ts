/**
 * The stored state of an entity, as plain data. `RecordForm` encodes the references inside its
 * values, and converts format 1 records to these types.
 */
import type { EventObject } from 'xstate';
import type { NodeId } from '../../membership/node-id.ts';

/** The actor ids on the path from an entity's root machine to one of its actors. */
export type ActorPath = readonly string[];

/** An actor of the entity: its state, and its children by their ids. */
export interface StoredActor {
  readonly status: string;
  /** The state value, if the actor is a machine. */
  readonly value?: unknown;
  readonly historyValue?: StoredHistory;
  readonly children?: Readonly<Record<string, StoredChild>>;
  readonly context?: unknown;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  /** The idempotency key of invoked code, as `invocationKey` generates it. */
  readonly key?: string;
  /**
   * The retry state of a `step`, which otherwise looks like a promise. Missing before any attempt.
   */
  readonly step?: StoredStep;
  /** The receiver of an `askEntity`, as `kind/key`. It is set once the request has been sent. */
  readonly asked?: string;
}

export interface StepProgress {
  /** `queued`: the step waits for a permit. `paused`: it waits for `retryAt`. */
  readonly status: 'queued' | 'running' | 'paused';
  /** The number of the last attempt that has started; 0 before the first. */
  readonly attempt: number;
  /** The error of the last failed attempt, as a string; null if none has failed. */
  readonly lastError: string | null;
  /** When the backoff ends, in milliseconds since 1970. */
  readonly retryAt: number | null;
  /** The last stored `report` of any attempt. Missing before the first. */
  readonly progress?: unknown;
}

/**
 * The stored retry state of a step. Earlier releases drop `uncounted` and `hasAdvanced`, and then
 * count every attempt against `retries`.
 */
export interface StoredStep extends StepProgress {
  /** How many of the attempts do not count against `retries`. Missing means 0. */
  readonly uncounted?: number;
  /**
   * True if the latest attempt has changed `progress`. If such an attempt is interrupted, it does
   * not count against `retries`.
   */
  readonly hasAdvanced?: boolean;
  /**
   * When the step began to wait for the permit of its latest attempt. Only a step with the option
   * `limit` or `concurrency` has this.
   */
  readonly queuedAt?: number;
}

/** The states that each history state remembers, keyed by its id. */
export type StoredHistory = Readonly<Record<string, readonly { readonly id: string }[]>>;

export interface StoredChild {
  /** The name of its logic in `setup({ actors })`. */
  readonly src: string;
  readonly snapshot: StoredActor;
  /** True for an invoked child, false for a spawned one. Missing in format 1. */
  readonly isInvoked?: boolean;
  /** Present only for a numeric id, since the child's key in `children` is always a string. */
  readonly id?: number | bigint;
}

export interface StoredDelay {
  readonly id: string | undefined;
  readonly from: ActorPath;
  /** The receiver: the path of one of the entity's actors, or a reference to another actor. */
  readonly to: ActorPath | { readonly ref: unknown };
  readonly event: EventObject;
  /** When the event is due, in milliseconds since 1970. */
  readonly due: number;
}

/**
 * An `after` delay that has fired while the machine stayed in the same state. It is recorded so
 * that a restore does not mistake it for a newly added delay, and schedule it again.
 */
export interface SpentDelay {
  readonly id: string;
  readonly from: ActorPath;
}

/** An effect that may not have run yet when its record was stored. */
export type StoredEffect =
  /** The start of a promise, a callback or an observable. */
  | { readonly kind: 'start'; readonly at: ActorPath }
  /** An event for a running callback actor. */
  | { readonly kind: 'tell'; readonly at: ActorPath; readonly event: EventObject }
  /** A message for an ordinary actor outside the entity. */
  | { readonly kind: 'send'; readonly to: unknown; readonly event: EventObject }
  | StoredAction;

export interface StoredAction {
  readonly kind: 'action';
  readonly name: string;
  readonly key: string;
  readonly step: number;
  readonly event: EventObject;
  readonly params: unknown;
  /**
   * The path of the actor that ran the action. Null if that actor has stopped; the action then gets
   * a stub actor with the `id` below.
   */
  readonly at: ActorPath | null;
  readonly id: string;
  /** The context that the action sees. Null means the one in the actor's snapshot. */
  readonly context: { readonly value: unknown } | null;
  /**
   * Identifies an inline action across builds. Other actions have none, and earlier releases
   * neither write nor read it.
   */
  readonly signature?: ActionSignature;
}

/** Identifies an inline action among those of its state, in any build of the machine. */
export interface ActionSignature {
  /** A hash of the action's event and guard, and of the property names and strings in its code. */
  readonly literals: string;
  /** A hash of the other words in the action's code. Null if the code is minified. */
  readonly variables: string | null;
  /**
   * `similar` is the number of the state's actions with the same `literals` hash as this one, and
   * `rank` is this action's index among them.
   */
  readonly similar: number;
  readonly rank: number;
  /** No other action of the state has the same source code. */
  readonly isUnique: boolean;
}

/** A message for another entity, in a record of format 1. The next write moves it to the inbox. */
export interface OldMessage {
  /** The deduplication key, by which the receiver knows whether it has already run the message. */
  readonly key: string;
  readonly to: unknown;
  readonly event: EventObject;
  /**
   * The id of the request whose `replyTo` this entity has passed on to the receiver; null if none.
   */
  readonly question: string | null;
}

/**
 * Where a reply goes: the entity that sent the request, its generation id (`life`), and the id of
 * the request.
 */
export interface ReturnAddress {
  readonly kind: string;
  readonly key: string;
  readonly life: string;
  readonly id: string;
}

/** The stored form of a `replyTo`: the request that it answers. */
export interface StoredQuestion {
  /** The request id, which stays the same on retries. */
  readonly id: string;
  /** The id of the caller's node. */
  readonly from: NodeId;
  readonly timeoutMs: number;
  /** The return address; null if the application has asked this entity directly. */
  readonly back: ReturnAddress | null;
}

/**
 * The reply to a request: a `value`, or `refused` with a message that says why there is none. A
 * refusal without a `reason` means that the value could not be stored. `isUnrun` means that the
 * event had no effect; a `value` is then the output of a finished entity. `by` names the entity
 * that refused an `askEntity`.
 */
export type Answer =
  | { readonly value: unknown; readonly isUnrun?: boolean }
  | {
      readonly refused: string;
      readonly reason?: string;
      readonly isUnrun?: boolean;
      readonly by?: string;
    };

/**
 * A request that is pending, or a completed one whose reply is kept because its caller may still
 * retry.
 */
export interface StoredAsk {
  readonly id: string;
  /**
   * A hash of the event, if the request has an idempotency key. A different event with the same key
   * is refused.
   */
  readonly print: string | null;
  /** The encoded `Answer`; null while the request is pending. */
  readonly answer: Uint8Array | null;
  /** The caller does not retry after this time, in milliseconds since 1970. */
  readonly until: number;
  /**
   * True if the request's `replyTo` was passed on to another entity or an ordinary actor, which may
   * reply.
   */
  readonly isLent: boolean;
  readonly back: ReturnAddress | null;
}

/** An event that waits until no active state defers it. */
export interface DeferredEvent {
  /**
   * The event's id. It is unique within the entity, and stays the same if the event is deferred
   * again after a failed write.
   */
  readonly id: string;
  /** The event for the machine: the output of the schema, with its `replyTo`. */
  readonly event: EventObject;
  /** When the event was deferred, in milliseconds since 1970. */
  readonly at: number;
  /**
   * `once` is the id under which the event is deduplicated, and `hash` the hash of its payload.
   * Both are null without an idempotency key.
   */
  readonly once: string | null;
  readonly hash: string | null;
  /** The event as it arrived, which becomes the dead letter if the event is refused. */
  readonly message: {
    readonly from: string | null;
    readonly event: Uint8Array;
    readonly back: ReturnAddress | null;
  };
}

/** A deferred event that was refused, and whose inbox row has yet to become a dead letter. */
export interface RefusedEvent extends Pick<DeferredEvent, 'id' | 'once' | 'hash'> {
  readonly reason: string;
  readonly error: string;
}

export interface StoredDeferrals {
  /** The deferred events that have yet to run, oldest first. */
  readonly waiting: readonly DeferredEvent[];
  readonly refused: readonly RefusedEvent[];
}

export interface EntityRecord {
  /** The generation id, which distinguishes the entity from a deleted one with the same key. */
  readonly life: string;
  /** When the record was written, in milliseconds since 1970. */
  readonly at: number;
  /** The last sequence number that was used for an idempotency key or a generated actor id. */
  readonly counter: number;
  /** The latest due time of a delay that has fired. The entity's `now` never falls behind it. */
  readonly firedAt?: number | undefined;
  /**
   * The pending `askEntity` requests that arrived nested in a field other than `replyTo`, each with
   * its caller as `kind/key`. Missing if there are none.
   */
  readonly carried?: readonly (readonly [id: string, asker: string])[] | undefined;
  readonly root: StoredActor;
  readonly delays: readonly StoredDelay[];
  /**
   * The deferred events. Missing if there are none; a record that has them is of storage format 3.
   */
  readonly deferred?: StoredDeferrals | undefined;
  /** The `after` delays that have already fired. Null in format 1, which does not record them. */
  readonly spent: readonly SpentDelay[] | null;
  readonly effects: readonly StoredEffect[];
  readonly asks: readonly StoredAsk[];
  /**
   * Receipts (stored replies) that do not fit in the record go to the table of answers. Until this
   * time, that table may hold some for this entity.
   */
  readonly spilledUntil: number;
  readonly messages: readonly OldMessage[];
}
