/**
 * Implements `defineKind`. A kind is an entity type: a name, a machine and options. It is a plain
 * value, which belongs to no cluster and no store.
 */

import type { AnyActorLogic, EventFromLogic, InputFrom, SnapshotFrom } from 'xstate';
import type { StandardSchema } from '../actors/running/standard-schema.ts';
import { InvalidEntityOptionError, UnstorableMachineError } from '../errors/durable.ts';
import { DURABLE } from '../limits/durable.ts';
import { FIXED } from '../limits.ts';
import { checkXState } from '../xstate/probe.ts';
import { KIND_POLICIES, LEGACY_POLICIES } from './compat/policies.ts';
import type { IndexValue } from './entity/indexed-fields.ts';
import type { EntityKind } from './entity/kind.ts';
import { type SortOptions, sortsOf } from './entity/sorted-fields.ts';
import { isMachine, prepareMachine } from './executor/logic/prepare-machine.ts';
import { unnamedPartsOf } from './executor/logic/unnamed-parts.ts';
import type { MigrationsTo } from './executor/migration/migration.ts';
import { checkKindOptions, type EntityOptions, type Tuning } from './options.ts';

/** A Standard Schema whose output has the type `TOutput`. */
type SchemaOf<TOutput> = StandardSchema & {
  readonly '~standard': { readonly types?: { readonly output: TOutput } | undefined };
};

type ContextOf<TMachine> = SnapshotFrom<TMachine> extends { context: infer T } ? T : never;

export interface KindOptions<
  TName extends string,
  TMachine extends AnyActorLogic,
  TEvent,
  TIndex,
  TVersion extends number,
  TSort extends string = never,
  // The keys of the option `index`. TypeScript checks that each sort's `within` is one of them.
  // `keyof TIndex` would not work for that check, which runs before `TIndex` is inferred. A
  // separate type parameter is inferred early enough.
  TIndexName extends PropertyKey = keyof TIndex,
  TFeed extends string = string,
> extends Tuning {
  /** The name of the kind, the same on all nodes. Entities are stored under it. */
  readonly name: TName;
  /** What each entity runs: a machine of XState 5, or logic of `fromTransition`. */
  readonly machine: TMachine;
  /**
   * Refuses a machine whose stored work a later version could only guess at. Give each `invoke` an
   * `id`, and name actions in `setup`. Recommended for every kind. Default: false.
   *
   * It refuses inline action functions, and an `invoke` without an `id` if the machine invokes the
   * same actor elsewhere. `reply` and XState's own actions, such as `assign`, may stay inline.
   * `check` lists the same places as notes.
   */
  readonly requireNames?: boolean | undefined;
  /**
   * Computes the machine's input from the key. With this option, the first event for a key creates
   * the entity. Without it, only `create` does.
   */
  readonly input?: ((key: string) => InputFrom<NoInfer<TMachine>>) | undefined;
  /**
   * Validates each event that comes from outside the entity. The machine gets the schema's output.
   */
  readonly schema?: SchemaOf<TEvent> | undefined;
  /**
   * Enables `history()`, and keeps each transition for `keepMs`. With `Infinity`, transitions stay
   * until `forget`. Default: no history.
   */
  readonly history?: { readonly keepMs: number } | undefined;
  /**
   * The names of the change feeds that receive each transition. A transition is kept until the
   * handler registered with `feed()` has processed it. Default: none.
   */
  readonly feeds?: readonly TFeed[] | undefined;
  /**
   * The values by which the filter `where` of `list` and `count` can select entities. Each has a
   * name and a function, as in `{ customer: ({ context }) => context.customerId }`. The values are
   * written with the state.
   */
  readonly index?: {
    readonly [TKey in keyof TIndex]: (state: {
      readonly context: ContextOf<NoInfer<TMachine>>;
    }) => TIndex[TKey];
  } & { readonly [TKey in TIndexName]?: unknown };
  /**
   * The sort orders that `list` offers, by name. Each entity's sort values are stored with its
   * state.
   */
  readonly sort?: {
    readonly [TKey in TSort]: {
      /**
       * Computes the sort value: a finite number, such as a time in ms. Null leaves the entity out
       * of this order.
       */
      readonly by: (state: { readonly context: ContextOf<NoInfer<TMachine>> }) => number | null;
      /**
       * The name of an index, such as `customer`. The entities with the same value in that index
       * are sorted among themselves, and `list` then needs that value in `where`.
       */
      readonly within?: NoInfer<TIndexName>;
    };
  };
  /** The version of the machine. Raise it when stored states become incompatible. Default: 1. */
  readonly version?: TVersion | undefined;
  /**
   * Migrations, keyed by the version that they start from. Each takes a stored state one version
   * closer to `version`. It is a function, or an object that maps old names to new ones:
   * `{ 1: { states: { open: 'unpaid' } } }` renames a state of version 1. Default: none.
   */
  readonly migrate?: NoInfer<MigrationsTo<TMachine, TVersion>> | undefined;
}

/**
 * The key of a property that exists only for TypeScript. It carries the types of a kind's events,
 * indexes, sorts and feeds, which `EventOf`, `IndexOf`, `SortOf` and `FeedOf` read.
 */
declare const TYPES: unique symbol;

/** Any result of `defineKind`. Use it as the constraint of code that works with several kinds. */
export interface AnyKind {
  readonly name: string;
  readonly machine: AnyActorLogic;
  readonly version?: number;
  readonly [TYPES]: {
    readonly event: unknown;
    readonly index: unknown;
    readonly sort: string;
    readonly feeds: { readonly [name: string]: true };
  };
}

/**
 * Added to the options type of `entities`, so that TypeScript does not mistake the result of
 * `defineKind` for an options object. Both have the properties `name` and `machine`.
 */
export interface NoKind {
  readonly [TYPES]?: never;
}

/** The events that the entities of a kind take from outside. */
export type EventOf<TKind extends AnyKind> = TKind[typeof TYPES]['event'];

/** Maps each name in a kind's option `index` to the type of the value that it computes. */
export type IndexOf<TKind extends AnyKind> = TKind[typeof TYPES]['index'];

/** The names in a kind's `sort`. */
export type SortOf<TKind extends AnyKind> = TKind[typeof TYPES]['sort'];

/**
 * The names in a kind's `feeds`. They are kept as keys, so that code that is generic in the kind
 * can pass any name.
 */
export type FeedOf<TKind extends AnyKind> = keyof TKind[typeof TYPES]['feeds'];

export interface Kind<
  TName extends string = string,
  TMachine extends AnyActorLogic = AnyActorLogic,
  TEvent = unknown,
  TIndex = unknown,
  TSort extends string = string,
  TFeed extends string = string,
> {
  readonly name: TName;
  readonly machine: TMachine;
  readonly version: number;
  readonly [TYPES]: {
    readonly event: TEvent;
    readonly index: TIndex;
    readonly sort: TSort;
    readonly feeds: { readonly [TKey in TFeed]: true };
  };
  /**
   * Returns the same kind with other actions, actors, guards or delays, as `machine.provide` does.
   * It is meant for tests.
   */
  provide(
    implementations: TMachine extends { provide(all: infer TAll): unknown } ? TAll : never,
  ): this;
}

/**
 * The machine's events (`TAll`), narrowed to those whose `type` occurs in the output of the kind's
 * `schema` (`TChecked`). `TChecked` cannot be used directly, because only the machine's event types
 * declare the type of each event's reply.
 */
type Admitted<TAll, TChecked> = TAll extends { readonly type: infer TType }
  ? [TType & TChecked[keyof TChecked & 'type']] extends [never]
    ? never
    : TAll
  : never;

/**
 * The property under which a kind keeps its options. It is a registered symbol, because the CLI and
 * the user's module may load different copies of this package.
 */
const OPTIONS = Symbol.for('chartmesh.kind');

type Options = Omit<EntityOptions, 'store'> & {
  readonly machine: AnyActorLogic;
  readonly schema?: StandardSchema | undefined;
  readonly history?: { readonly keepMs: number } | undefined;
  readonly feeds?: readonly string[] | undefined;
  readonly index?: object | undefined;
  readonly sort?: SortOptions | undefined;
  readonly requireNames?: boolean | undefined;
};

const definitions = new WeakMap<object, EntityKind>();

/**
 * Defines a kind of entities. The call starts nothing, so tools can import the module that defines
 * it.
 *
 * @throws InvalidEntityOptionError, UnstorableMachineError, UnsupportedXStateError
 */
export function defineKind<
  const TName extends string,
  TMachine extends AnyActorLogic,
  TEvent extends EventFromLogic<TMachine> = EventFromLogic<TMachine>,
  TIndex extends Record<keyof TIndex, IndexValue> = Record<never, never>,
  const TVersion extends number = 1,
  TSort extends string = never,
  TIndexName extends PropertyKey = keyof TIndex,
  TFeed extends string = string,
>(
  options: KindOptions<TName, TMachine, TEvent, TIndex, TVersion, TSort, TIndexName, TFeed>,
): Kind<TName, TMachine, Admitted<EventFromLogic<TMachine>, TEvent>, TIndex, TSort, TFeed>;
export function defineKind(given: Options): object {
  checkKindOptions(given);
  const kind = kindOf({ ...given });
  const unnamed = given.requireNames ? unnamedPartsOf(given.machine, given.name) : [];
  if (unnamed.length > 0) throw new UnstorableMachineError(`requireNames: ${unnamed.join('; ')}`);
  return kind;
}

function kindOf(options: Options): object {
  const { name, machine, version = 1 } = options;
  const provide = (implementations: object) => {
    if (isMachine(machine))
      return kindOf({ ...options, machine: machine.provide(implementations) });
    throw new InvalidEntityOptionError(`provide() needs a machine, and '${name}' has other logic`);
  };
  const kind = Object.defineProperty({ name, machine, version, provide }, OPTIONS, {
    value: options,
  });
  definitionOf(kind);
  return Object.freeze(kind);
}

/** Returns a copy of a kind in which the options `machine` and `history` are replaced. */
export function kindWith(kind: AnyKind, changes: Pick<Options, 'machine' | 'history'>): AnyKind {
  return kindOf({ ...Reflect.get(kind, OPTIONS), ...changes }) as AnyKind;
}

export function isKind(value: unknown): value is AnyKind {
  return typeof value === 'object' && value !== null && OPTIONS in value;
}

/** The internal definition of a kind, with everything that a node needs to serve it. */
export function definitionOf(kind: Pick<AnyKind, 'name'>): EntityKind {
  const known = definitions.get(kind);
  if (known) return known;
  const options: Options = Reflect.get(kind, OPTIONS);
  const { input = null, schema = null } = options;
  const definition = { ...entityKindOf(options), input, schema, policies: KIND_POLICIES };
  definitions.set(kind, definition);
  return definition;
}

/**
 * Builds the internal definition of a kind from its options. It applies the defaults of the
 * deprecated call `entities(cluster, { name, machine, store })`. For a kind from `defineKind`,
 * `definitionOf` then overrides `input`, `schema` and `policies`.
 */
export function entityKindOf(options: Options): EntityKind {
  const { name, machine, forgetAfterMs } = options;
  checkXState();
  return {
    name,
    machine: prepareMachine(machine, name),
    version: options.version ?? 1,
    migrations: options.migrate ?? {},
    input: options.input ?? ((key) => ({ key })),
    schema: null,
    policies: LEGACY_POLICIES,
    keepHistoryMs: options.history ? Math.ceil(kept(options.history.keepMs)) : null,
    feeds: [...(options.feeds ?? [])],
    index: new Map(Object.entries(options.index ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))),
    sorts: sortsOf(options.sort),
    idleMs: options.idleMs ?? DURABLE.idleMs,
    forgetAfterMs: forgetAfterMs === undefined ? null : kept(forgetAfterMs),
    onceForMs: kept(options.onceForMs ?? DURABLE.onceForMs),
    handOverMs: Math.min(options.handOverMs ?? DURABLE.handOverMs, FIXED.maxTimerMs),
    maxAwake: options.maxAwake ?? Number.POSITIVE_INFINITY,
    keepAwake: new Set(options.keepAwake),
  };
}

/** Caps a retention period, because a store cannot hold `Infinity` as a timestamp. */
function kept(ms: number): number {
  return Math.min(ms, DURABLE.maxKeptMs);
}
