/**
 * What is stored of an entity, as plain data. References inside its values are written by
 * `RecordForm`, which also brings records of format 1 into this shape.
 */
import type { EventObject } from 'xstate';
import type { NodeId } from '../../membership/node-id.ts';

/** The ids on the way from the root machine of an entity to one of its actors. */
export type ActorPath = readonly string[];

/** An actor of the entity: its state, and its children by their ids. */
export interface StoredActor {
  readonly status: string;
  /** In which states a machine is. */
  readonly value?: unknown;
  readonly historyValue?: StoredHistory;
  readonly children?: Readonly<Record<string, StoredChild>>;
  readonly context?: unknown;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  /** Of invoked code: see `invocationKey`. */
  readonly key?: string;
  /** Of a `step`, whose other fields are those of a promise. Without it, no attempt has begun. */
  readonly step?: StoredStep;
  /** Of an `askEntity` whose question has left: the receiver, as `kind/key`. */
  readonly asked?: string;
}

export interface StepProgress {
  /** `queued`: it waits for a turn. `paused`: it waits for `retryAt`. */
  readonly status: 'queued' | 'running' | 'paused';
  /** The number of the last attempt that has begun; 0 before the first. */
  readonly attempt: number;
  /** Of the last attempt that has failed, as a text. */
  readonly lastError: string | null;
  /** When the pause ends, in milliseconds since 1970. */
  readonly retryAt: number | null;
  /** The last stored `report` of any attempt. Missing before the first. */
  readonly progress?: unknown;
}

/** Releases that do not know these fields drop them, and then count every attempt. */
export interface StoredStep extends StepProgress {
  /** How many of the attempts do not count against `retries`. Missing: none. */
  readonly uncounted?: number;
  /** The latest attempt has changed `progress`, so its interruption does not count. */
  readonly hasAdvanced?: boolean;
}

/** By the id of each history state: the states that it remembers. */
export type StoredHistory = Readonly<Record<string, readonly { readonly id: string }[]>>;

export interface StoredChild {
  /** The name of its logic in `setup({ actors })`. */
  readonly src: string;
  readonly snapshot: StoredActor;
  /** True for the child of an `invoke`, and false for a spawned one. Format 1 does not say. */
  readonly isInvoked?: boolean;
  /** Only an id that is a number, since the key of the child is its text. */
  readonly id?: number | bigint;
}

export interface StoredDelay {
  readonly id: string | undefined;
  readonly from: ActorPath;
  /** An actor of the entity, or a reference. */
  readonly to: ActorPath | { readonly ref: unknown };
  readonly event: EventObject;
  /** Milliseconds since 1970. */
  readonly due: number;
}

/** An `after` that has fired and has not left its state. It would look like a new one. */
export interface SpentDelay {
  readonly id: string;
  readonly from: ActorPath;
}

/** An effect that may not have run yet when its record was stored. */
export type StoredEffect =
  /** The start of a promise, a callback or an observable. */
  | { readonly kind: 'start'; readonly at: ActorPath }
  /** An event for a callback that runs. */
  | { readonly kind: 'tell'; readonly at: ActorPath; readonly event: EventObject }
  /** A message for an actor outside, which is no entity. */
  | { readonly kind: 'send'; readonly to: unknown; readonly event: EventObject }
  | StoredAction;

export interface StoredAction {
  readonly kind: 'action';
  readonly name: string;
  readonly key: string;
  readonly step: number;
  readonly event: EventObject;
  readonly params: unknown;
  /** Null when the actor has ended. A stand-in then gets the `id`. */
  readonly at: ActorPath | null;
  readonly id: string;
  /** Null: the context of the actor, as its snapshot has it. */
  readonly context: { readonly value: unknown } | null;
}

/** A message for another entity, in a record of format 1. The next write moves it to the inbox. */
export interface OldMessage {
  /** The receiver may have run the message, and then knows this key. */
  readonly key: string;
  readonly to: unknown;
  readonly event: EventObject;
  /** The id of the question that the receiver answers in place of this entity. */
  readonly question: string | null;
}

/** The entity that has passed a question on, and its own id of the question. */
export interface ReturnAddress {
  readonly kind: string;
  readonly key: string;
  readonly life: string;
  readonly id: string;
}

/** What a `replyTo` stands for. */
export interface StoredQuestion {
  /** The same when it is repeated. */
  readonly id: string;
  /** The node that asks. */
  readonly from: NodeId;
  readonly timeoutMs: number;
  /** Null for a question of a program to this entity. */
  readonly back: ReturnAddress | null;
}

/**
 * `refused` says why there is no value. Without a `reason`, the value could not be stored.
 * `isUnrun`: nothing has come of the event, and a `value` is the output of a finished entity.
 * `by`: the entity that has refused an `askEntity`.
 */
export type Answer =
  | { readonly value: unknown; readonly isUnrun?: boolean }
  | {
      readonly refused: string;
      readonly reason?: string;
      readonly isUnrun?: boolean;
      readonly by?: string;
    };

/** A question that is open, or that its asker may repeat. */
export interface StoredAsk {
  readonly id: string;
  /** A hash of the event, for a question with `once`: another event with its id is refused. */
  readonly print: string | null;
  /** The bytes of an `Answer`; null while the question is open. */
  readonly answer: Uint8Array | null;
  /** Milliseconds since 1970. The asker does not repeat the question after this time. */
  readonly until: number;
  /** Another entity or an actor outside has got `replyTo`, and may answer. */
  readonly isLent: boolean;
  readonly back: ReturnAddress | null;
}

export interface EntityRecord {
  /** Tells the entity from an earlier one with its key, which has been forgotten. */
  readonly life: string;
  /** When the record was written, in milliseconds since 1970. */
  readonly at: number;
  /** The last number of an effect. */
  readonly counter: number;
  /** The latest deadline of a delay that has ended. No later "now" of the entity precedes it. */
  readonly firedAt?: number | undefined;
  /**
   * The open questions of `askEntity` that have come in another field than `replyTo`, each with its
   * asker as `kind/key`. Missing when there are none.
   */
  readonly carried?: readonly (readonly [id: string, asker: string])[] | undefined;
  readonly root: StoredActor;
  readonly delays: readonly StoredDelay[];
  /** Null in format 1, which does not say. */
  readonly spent: readonly SpentDelay[] | null;
  readonly effects: readonly StoredEffect[];
  readonly asks: readonly StoredAsk[];
  /** Until this time, the table of answers may have asks for which the record had no room. */
  readonly spilledUntil: number;
  readonly messages: readonly OldMessage[];
}
