/** The types of the rules of `expose`. They tie schemas, views and replies to the machine. */

import type { AnyStateMachine, ContextFrom, EventFromLogic, InputFrom, SnapshotFrom } from 'xstate';
import type { Answer } from '../actors/refs/messages.ts';
import type { StandardSchema } from '../actors/running/standard-schema.ts';
import type { Entities, EntitiesOf } from '../durable/entity-types.ts';
import type { EventOf } from '../durable/kind.ts';
import type { Rooms } from '../rooms/room-types.ts';
import type { Caller } from './caller.ts';

/** The machine behind a result of `entities` or `rooms`. */
export type MachineIn<THandle> = Extract<
  THandle extends EntitiesOf<infer TKind>
    ? TKind['machine']
    : THandle extends Entities<infer TMachine>
      ? TMachine
      : THandle extends Rooms<infer TMachine>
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

/** The name of a field of the machine's context. */
export type FieldIn<THandle> = keyof ContextFrom<MachineIn<THandle>> & string;

/** The context that a page sees: the result of `view`, and the shared fields that it lacks. */
export type WithShared<THandle, TView, TShared extends FieldIn<THandle>> = [TShared] extends [never]
  ? TView
  : Spread<Pick<ContextFrom<MachineIn<THandle>>, TShared>, TView>;

/** The type of `{ ...base, ...own }`, in which an optional field of `own` may have either type. */
type Spread<TBase, TOwn> = TOwn extends unknown
  ? Omit<TBase, keyof TOwn> & {
      [TName in keyof TOwn]:
        | TOwn[TName]
        | (NoData extends Pick<TOwn, TName> ? TBase[TName & keyof TBase] : never);
    }
  : never;

/** The argument of a rule: the caller, and the key, state value and context of the entity. */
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
  /**
   * Validates the data passed to `create`. Use `null` if there is none.
   *
   * A creation may be retried, so the schema must be deterministic.
   */
  readonly schema: TData;
  /** Whether the caller may create an entity with this key and data. */
  readonly allow: (facts: CreationFacts<NoInfer<TData>>) => boolean;
  /** Builds the machine's input. It must be deterministic, or a retried `create` fails. */
  readonly input: (facts: CreationFacts<NoInfer<TData>>) => InputFrom<TMachine>;
}

interface ProgressFacts {
  readonly caller: Caller;
  /** The first report in `all`. */
  readonly progress: unknown;
  /** The report of each unfinished step with this name that has one, and the id of its actor. */
  readonly all: readonly { readonly id: string; readonly progress: unknown }[];
}

type ProgressRule = (facts: ProgressFacts) => unknown;

/**
 * A progress rule with annotated parameters. It is declared as a method, whose parameters are
 * bivariant, so that a rule may declare only the facts that it uses, with narrower types.
 */
interface AnnotatedRule {
  show(facts: Partial<ProgressFacts>): unknown;
}

/**
 * The first part of the intersection types the parameter of rules that have no annotation, and the
 * second checks the rules that have one. With a union of both signatures, TypeScript could not
 * infer the parameter's type.
 */
type ProgressRules<TRules> = Readonly<Record<string, ProgressRule | CallableFunction>> &
  NoInfer<{
    readonly [TName in keyof TRules]: TRules[TName] extends AnnotatedRule['show']
      ? unknown
      : ProgressRule;
  }>;

/**
 * The access rules of a kind. Rules are synchronous, and grant a permission only by returning
 * exactly `true`. Do asynchronous lookups in `caller`.
 *
 * At each transition, the rules run for every page (browser tab) that watches the entity. `send`
 * then runs once for each type in `events`, to compute the page's `can`. Each run gets its own copy
 * of the fields that it reads, which is slow for large fields. If every caller who passes `read`
 * may see all of a large field, list it in `shared` instead of returning it from `view`. An `Error`
 * in the context has only its name, message, code and causes.
 *
 * See `docs/reference/web.md` for permissions that change during a request, and for deploys.
 */
export interface Rules<
  THandle,
  TSchemas,
  TView,
  TAnswers,
  TDelay,
  TData,
  TProgress = NoData,
  TShared = never,
> {
  /** Whether the caller may see the entity. For other callers it is `missing`. */
  read(facts: Facts<MachineIn<THandle>>): boolean;
  /**
   * Returns the context as this caller may see it.
   *
   * The entity is `unavailable` if `read` or `view` throws, or if the view contains a `Set`, a
   * `Map`, an `Error`, an iterator or a promise, because JSON would turn those into `{}`. In a view
   * or an answer, `NaN` and `Infinity` become null.
   */
  view(facts: Facts<MachineIn<THandle>>): TView;
  /**
   * The top-level fields of the context that every caller who passes `read` sees as they are, in
   * addition to the result of `view`. List large fields here, because they are then compared once
   * for all pages, whereas the result of `view` is copied and compared for each page.
   * Default: none.
   *
   * `view` must then return a plain object, such as `{}`, or the entity is `unavailable`. If that
   * object has a field with the name of a shared field, the caller sees the value from `view`
   * instead of the shared one, and `undefined` hides the field. Leaving a field out of the result
   * does not hide it, and neither does modifying the context that `view` gets. So never list a
   * field that contains secrets.
   *
   * A listed field that the context lacks is absent from the page's context too, and the handler
   * warns once with `CHARTMESH_WEB_MISSING_FIELD`.
   */
  readonly shared?: readonly TShared[] | undefined;
  /**
   * The events that clients may send, each with a Standard Schema, or null if it has no data.
   *
   * The machine receives the caller's id as `event.by`. Do not use `by` or `replyTo` for your own
   * data: a string in `by` is replaced, and any other value in either field makes the event
   * `invalid`. If an event passes its schema here, but the kind's own `schema` refuses it, the
   * client gets `invalid` without `issues`, and the server logs the cause.
   */
  readonly events?: TSchemas & Record<Exclude<keyof TSchemas, EventIn<THandle>['type']>, never>;
  /**
   * Whether the caller may send this event. Applies to an existing entity that the caller may read.
   */
  send?(facts: Facts<MachineIn<THandle>> & { event: Checked<NoInfer<TSchemas>> }): boolean;
  /**
   * Whether the machine's `trackPresence` lists this caller as online. It applies to callers who
   * watch the entity and pass `read`. The rule runs for each state of a stream, and for each poll
   * of a hidden page.
   *
   * Each handler sends the machine a list of these callers, as the event `presence`. It does so
   * within 500 ms of a change, and every 10 s. For an entity, each such event is a write to the
   * store, and appears in its history and feeds, including the callers' ids. The event is not
   * validated by the kind's `schema`, and never creates an entity or a room.
   *
   * `expose` throws if the machine's root lacks `trackPresence`, if a child state would handle
   * `presence` instead of the root, as a `'*'` transition does, or if `events` lists `presence` or
   * `viewer.*`.
   *
   * A handler tracks at most 1,000 present callers for one key, and at most 100,000 keys of a kind.
   * For any further caller who passes this rule, the entity is `unavailable`, and the log shows
   * `WEB_PRESENCE_LIMIT`.
   */
  present?(facts: Facts<MachineIn<THandle>>): boolean;
  /**
   * How callers may create entities. If the kind's entities start with their first event, pass a
   * function that decides whether to allow that event.
   */
  readonly create?:
    | Creation<MachineIn<THandle>, TData>
    | ((facts: { caller: Caller; key: string; event: Checked<NoInfer<TSchemas>> }) => boolean);
  /**
   * The machine's replies stay on the server, unless a function here exposes them.
   *
   * `forget` erases the stored replies. If a page retries an event after that, the function gets
   * `answer: undefined`.
   */
  readonly answers?: TAnswers & {
    readonly [TType in EventIn<THandle>['type']]?: (facts: {
      caller: Caller;
      answer: Answer<EventIn<THandle>, { readonly type: TType }>;
    }) => unknown;
  };
  /**
   * The named delays whose due times clients may see.
   *
   * A name is either that of an `after` delay in the entity's root machine, or the `id` of a
   * delayed event. Of the delayed events, only the 32 that are due first can be shown. An `id` may
   * be computed at run time, so names are not checked: a misspelt one silently shows no countdown.
   */
  readonly delays?: readonly TDelay[];
  /**
   * Progress reports stay on the server, unless a function here exposes them. The keys are the step
   * names from `setup({ actors })`. Pages read the result as `state.progress[name]`.
   *
   * A function gets `{ caller, progress, all }`, and runs while a step with the same name as the
   * function has a progress report. `all` has `{ id, progress }` for each such step, where `id` is
   * the actor's id, or a path such as `child/actor`. `progress` is the first of these reports. If
   * the function returns undefined, the page gets no progress for that name.
   *
   * A browser tab with an open stream gets a report after 50 ms, even if it is not stored yet.
   * `read` and this function run for each report. If a string in the result has grown, only the
   * appended text is sent. If the exposed reports of an entity exceed 50 kB, the delay is 1 ms for
   * each kB instead.
   *
   * Browser tabs that poll and the handler's method `read` get only stored reports, which are up to
   * `reportMs` older. After a crash, a tab with an open stream also goes back to the last stored
   * report.
   */
  readonly progress?: TProgress & ProgressRules<TProgress>;
}
