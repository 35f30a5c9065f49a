/** The types of the rules of `expose`. They tie schemas, views and replies to the machine. */
import type { AnyStateMachine, ContextFrom, EventFromLogic, InputFrom, SnapshotFrom } from 'xstate';
import type { Answer } from '../actors/refs/messages.ts';
import type { StandardSchema } from '../actors/running/standard-schema.ts';
import type { Entities, EntitiesOf } from '../durable/entities.ts';
import type { EventOf } from '../durable/kind.ts';
import type { Caller } from './caller.ts';

/** The machine behind a result of `entities`. */
export type MachineIn<THandle> = Extract<
  THandle extends EntitiesOf<infer TKind>
    ? TKind['machine']
    : THandle extends Entities<infer TMachine>
      ? TMachine
      : never,
  AnyStateMachine
>;

/** The external events that a kind's entities accept. */
type EventIn<THandle> = Extract<
  THandle extends EntitiesOf<infer TKind> ? EventOf<TKind> : EventFromLogic<MachineIn<THandle>>,
  { readonly type: string }
>;

export type Schema<TOutput = unknown> = StandardSchema & {
  readonly '~standard': { readonly types?: { readonly output: TOutput } | undefined };
};

type NoData = Record<never, never>;

type TypeIn<TSchema, TSide extends 'input' | 'output', TElse> = TSchema extends {
  readonly '~standard': { readonly types?: infer TTypes };
}
  ? NonNullable<TTypes>[TSide & keyof NonNullable<TTypes>]
  : TElse;

type DataOf<TEvent> = Omit<TEvent, 'type' | 'by' | 'replyTo'>;

/**
 * Each schema's output must be an event that the machine accepts. Use `null` for an event without
 * data.
 */
export type Schemas<THandle> = {
  readonly [TEvent in EventIn<THandle> as TEvent['type']]?:
    | Schema<DataOf<TEvent>>
    | (NoData extends DataOf<TEvent> ? null : never);
};

/** An event as the rules get it. */
type Checked<TSchemas> = {
  [TType in keyof TSchemas]: { type: TType; by: string } & TypeIn<
    TSchemas[TType],
    'output',
    NoData
  >;
}[keyof TSchemas];

/** An event as a client sends it. */
export type Sent<TSchemas> = {
  [TType in keyof TSchemas]: { type: TType } & TypeIn<TSchemas[TType], 'input', NoData>;
}[keyof TSchemas];

/** The arguments of a client's `create` before its options. */
export type CreationOf<TData> = [TData] extends [never]
  ? [data: never]
  : [TData] extends [null]
    ? [data?: undefined]
    : [data: TypeIn<TData, 'input', never>];

export interface Facts<TMachine extends AnyStateMachine> {
  readonly caller: Caller;
  readonly key: string;
  readonly value: SnapshotFrom<TMachine>['value'];
  readonly context: ContextFrom<TMachine>;
}

interface CreationFacts<TData> {
  readonly caller: Caller;
  readonly key: string;
  /** The creation data, as output by the schema. */
  readonly data: TypeIn<TData, 'output', undefined>;
}

/** Offers `create(data)` to clients. */
export interface Creation<TMachine extends AnyStateMachine, TData> {
  /** Validates the data passed to `create`. Use `null` if there is none. */
  readonly schema: TData;
  readonly allow: (facts: CreationFacts<NoInfer<TData>>) => boolean;
  /** Builds the machine's input. It must be deterministic, or a retried `create` fails. */
  readonly input: (facts: CreationFacts<NoInfer<TData>>) => InputFrom<TMachine>;
}

/** A method, so that a rule may declare the type of its step's reports. */
interface ProgressRule {
  show(facts: { caller: Caller; progress: unknown }): unknown;
}

/**
 * The access rules of a kind. Rules are synchronous, and only `true` allows. Do asynchronous
 * lookups in `caller`.
 */
export interface Rules<THandle, TSchemas, TView, TAnswers, TDelay, TData, TProgress = NoData> {
  read(facts: Facts<MachineIn<THandle>>): boolean;
  /** Returns the context as this caller may see it. */
  view(facts: Facts<MachineIn<THandle>>): TView;
  readonly events?: TSchemas & Record<Exclude<keyof TSchemas, EventIn<THandle>['type']>, never>;
  /**
   * Whether the caller may send this event. Applies to an existing entity that the caller may read.
   */
  send?(facts: Facts<MachineIn<THandle>> & { event: Checked<NoInfer<TSchemas>> }): boolean;
  /**
   * How callers may create entities. If the kind's entities start with their first event, pass a
   * function that decides whether to allow that event.
   */
  readonly create?:
    | Creation<MachineIn<THandle>, TData>
    | ((facts: { caller: Caller; key: string; event: Checked<NoInfer<TSchemas>> }) => boolean);
  /** The machine's replies stay on the server, unless a function here exposes them. */
  readonly answers?: TAnswers & {
    readonly [TType in EventIn<THandle>['type']]?: (facts: {
      caller: Caller;
      answer: Answer<EventIn<THandle>, { readonly type: TType }>;
    }) => unknown;
  };
  /** The named delays whose due times clients may see. */
  readonly delays?: readonly TDelay[];
  /**
   * Progress reports stay on the server, unless a function here exposes them. The keys are the step
   * names from `setup({ actors })`. Pages read the result as `state.progress[name]`.
   */
  readonly progress?: TProgress & Readonly<Record<string, ProgressRule['show']>>;
}
