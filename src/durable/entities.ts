/**
 * The public API of entities: machines that are addressed by key, and whose state is stored so that
 * it outlives every process.
 */
import type {
  AnyActorLogic,
  AnyStateMachine,
  InputFrom,
  OutputFrom,
  SnapshotFrom,
  StateValue,
  StateValueFrom,
} from 'xstate';
import { type ActorInternals, ActorsOwner } from '../actors/actor-owners.ts';
import type { Actors } from '../actors/actors.ts';
import type { AskOptions } from '../actors/association/association.ts';
import type { EntityAskOptions, EntityRef, HistoryPage } from '../actors/refs/entity-ref.ts';
import type { Answer, MessageOf, Question } from '../actors/refs/messages.ts';
import { ownedByThisCopy } from '../errors/copies.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { fieldsOf } from '../fields.ts';
import { type AdminCalls, adminCalls } from './admin.ts';
import { createEntity } from './create.ts';
import { type DeadLetterCalls, deadLetterCalls } from './dead-letters.ts';
import { checkKey } from './entity/checked-strings.ts';
import type { StatePath } from './executor/migration/migration.ts';
import type { OpenWork } from './executor/shown-work.ts';
import type { Handler } from './feed/delivery.ts';
import { dropFeed } from './feed/drop-feed.ts';
import type { Feed, FeedOptions } from './feed/feeds.ts';
import {
  type AnyKind,
  definitionOf,
  type EventOf,
  entityKindOf,
  type FeedOf,
  type IndexOf,
  isKind,
  type NoKind,
  type SortOf,
} from './kind.ts';
import { LiveKind, liveKinds } from './live.ts';
import {
  checkEntityOptions,
  type EntityOptions,
  type ServeOptions,
  serveOptionsIn,
} from './options.ts';
import { checkFilter } from './query/filter.ts';
import { wholePage } from './query/pages.ts';
import type { HistoryEntry } from './record/transition-entry.ts';
import { ClusterEntities } from './service/cluster-entities.ts';
import type { HandlerTransaction, Transaction } from './store/transaction.ts';

/** `Cluster`, or a cluster returned by `createCluster()`. */
export interface EntityCluster {
  readonly actors: ActorsOwner;
  roundTrip(target: string, options?: { readonly timeoutMs?: number }): Promise<number>;
}

/**
 * The stored state of an entity. A reference to one of the entity's own actors appears in it as
 * `{ id }`.
 */
export type EntityState<TMachine extends AnyActorLogic = AnyActorLogic> = Readonly<
  Pick<
    SnapshotFrom<TMachine>,
    Extract<keyof SnapshotFrom<TMachine>, 'status' | 'value' | 'context' | 'output' | 'error'>
  >
> &
  OpenWork & {
    /**
     * The reason why the entity has halted, or why its record cannot be read. The field is absent
     * for a healthy entity.
     */
    readonly halted?: string;
    /** The entity whose `runEntity` has created this one, as `kind/key`. */
    readonly parent?: string;
    /**
     * Like XState's `snapshot.matches`. The method is not enumerable, so a copy of the state lacks
     * it.
     */
    matches(
      state: TMachine extends AnyStateMachine ? StateValueFrom<TMachine> : StateValue,
    ): boolean;
  };

export interface Entities<TMachine extends AnyActorLogic = AnyActorLogic>
  extends AdminCalls,
    DeadLetterCalls {
  /** Resolves when this node knows which nodes serve which entities. */
  readonly started: Promise<void>;
  /**
   * Returns a reference to the entity with this key. The call itself does not start the entity: an
   * entity starts with its first event.
   */
  get(key: string): EntityRef<MessageOf<TMachine>, EntityState<TMachine>, OutputFrom<TMachine>>;
  /** Hands the entities of this node to the remaining nodes, like `Cluster.stop()`. */
  stop(): Promise<void>;
}

/** The stored state of an entity of a kind. */
export type StateOf<TKind extends AnyKind> = EntityState<TKind['machine']> & {
  /**
   * A counter that increases with each stored change. It restarts if the entity is deleted and
   * created again.
   */
  readonly revision: number;
};

/** An entity of a kind, with the types of its events, answers and state. */
export interface Entity<TKind extends AnyKind>
  extends Omit<
    EntityRef<EventOf<TKind>, StateOf<TKind>, OutputFrom<TKind['machine']>>,
    'ask' | 'post' | 'history'
  > {
  /** Sends an event, and resolves once the new state is stored. @throws EntityError */
  ask<TType extends EventOf<TKind>[keyof EventOf<TKind> & 'type']>(
    event: { readonly type: TType } & Question<EventOf<TKind>>,
    options?: EntityAskOptions,
  ): Promise<Answer<EventOf<TKind>, { readonly type: TType }>>;
  /**
   * Stores an event in the entity's inbox, and resolves when it is stored. The event runs later,
   * exactly once. If the entity refuses it, it becomes a dead letter.
   *
   * @throws EntityError, TransactionError
   */
  post(event: Question<EventOf<TKind>>, options?: PostOptions): Promise<void>;
  /**
   * Reads a page of the entity's transitions, oldest first unless `descending`. An empty page marks
   * the end. The entity is not loaded into memory.
   *
   * @throws InvalidEntityOptionError for a kind without `history`; EntityError
   */
  history(page?: HistoryPage): Promise<HistoryEntry<TKind>[]>;
}

export interface CreateOptions extends Omit<EntityAskOptions, 'once'> {
  /** Your open transaction in the database of the store. The call takes effect at its commit. */
  readonly tx?: Transaction | SqliteDatabase | undefined;
  /**
   * What to do if the entity exists. By default, the call fails with the reason `exists` if the
   * entity was created with a different input.
   *
   * - `keep` leaves it as it is, whatever its input was.
   * - `replaceFinished` leaves a running entity as it is, and replaces a finished one. That is a
   *   `forget` and a `create` in one write, once the old entity's actions have run and its output
   *   has been sent. Of several concurrent calls, one replaces it. A guest needs `guestsMayManage`.
   *   If the entity's node runs 0.2.0, the call fails as `not_served`, or with `tx` or
   *   `wait: false` becomes a dead letter.
   */
  readonly ifExists?: 'keep' | 'replaceFinished' | undefined;
  /**
   * If false, the call resolves once the creation is in the inbox, like `post`, and so works while
   * no node serves the kind. A refused creation becomes a dead letter. Default: true, unless `tx`
   * is given.
   */
  readonly wait?: boolean | undefined;
}

export interface PostOptions extends Omit<CreateOptions, 'ifExists' | 'wait'>, EntityAskOptions {}

/** An open database of `node:sqlite`, `better-sqlite3` or `libsql`. */
interface SqliteDatabase {
  prepare(sql: string): unknown;
}

/** The conditions of `list` and `count`. An entity matches if it meets all that are given. */
export interface Filter<TKind extends AnyKind> {
  /** Only entities in this state, or in any of these states. A state includes its child states. */
  readonly in?: StatePath<TKind['machine']> | readonly StatePath<TKind['machine']>[];
  /**
   * Only entities whose `index` values equal these. `undefined` is refused as a value, so that a
   * missing customer id, for example, cannot list the entities of all customers.
   */
  readonly where?: [keyof IndexOf<TKind>] extends [never] ? never : Partial<IndexOf<TKind>>;
  /** Only entities with this status. `halted` includes unreadable entities. */
  readonly status?: 'active' | 'done' | 'halted';
  /** Only entities that have been in their current state for at least this long. */
  readonly olderThanMs?: number;
}

export interface Page<TPosition> {
  /** Starts after this item: the `key` or `seq` of the last item on the previous page. */
  readonly after?: TPosition | undefined;
  /** The maximum number of items on the page. Default: 100. At most 1,000. */
  readonly limit?: number | undefined;
}

/**
 * Selects a page of entities, ordered by one of the sorts in the kind's `sort` option. Entities
 * with the same sort value are ordered by key.
 */
export interface SortedPage<TSort extends string> {
  /**
   * The name of the sort. If that sort is declared `within` an index, the query's `where` must give
   * a value for that index.
   */
  readonly sort: TSort;
  /** If true, the highest sort value comes first. Default: false. */
  readonly descending?: boolean | undefined;
  /** Only entities whose sort value is this or higher. */
  readonly from?: number | undefined;
  /** Only entities whose sort value is lower than this. */
  readonly below?: number | undefined;
  /** The `cursor` of the last item of the previous page. */
  readonly after?: string | undefined;
  /** The maximum number of items on the page. Default: 100. At most 1,000. */
  readonly limit?: number | undefined;
}

export type Listed<TKind extends AnyKind> = StateOf<TKind> & {
  readonly key: string;
  /** When the entity entered its current state. */
  readonly since: Date;
};

/**
 * A transition, as the handler of a change feed receives it. It is a history entry in which no
 * field is redacted, plus the context that was stored with the transition.
 */
export type FeedEntry<TKind extends AnyKind> = HistoryEntry<TKind> & {
  readonly context: SnapshotFrom<TKind['machine']> extends { context: infer T } ? T : never;
};

export interface EntitiesOf<TKind extends AnyKind>
  extends Omit<Entities, 'get' | 'retry' | 'resolve'>,
    Pick<AdminCalls<TKind['machine'], Question<EventOf<TKind>>>, 'retry' | 'resolve'> {
  /** Returns a reference to the entity with this key. It neither creates nor loads the entity. */
  get(key: string): Entity<TKind>;
  /**
   * Creates an entity, and resolves when its first state is stored. Repeating the call with an
   * equal input does nothing. With `tx`, it resolves once the request is inserted in that
   * transaction, and the entity is created after the commit. If that creation is refused, the
   * request becomes a dead letter.
   *
   * Once such a request is committed, every call for its key finds the entity: a read or an event
   * waits for the creation. Only `list`, `count` and `history` may lag until it has run.
   *
   * @throws EntityError, with the reason `exists` for another input unless `ifExists` is set
   */
  create(
    key: string,
    ...rest: undefined extends InputFrom<TKind['machine']>
      ? [input?: InputFrom<TKind['machine']>, options?: CreateOptions]
      : [input: InputFrom<TKind['machine']>, options?: CreateOptions]
  ): Promise<Entity<TKind>>;
  /**
   * Sends an event like `send`, and resolves once the entity has stored it. Unlike `ask`, it adds
   * no `replyTo` and waits for no reply. Unlike `send` and `post`, it rejects if the entity refuses
   * the event.
   *
   * @throws EntityError, with the reason `no_transition` or `finished` for a dropped event
   */
  deliver(key: string, event: EventOf<TKind>, options?: EntityAskOptions): Promise<void>;
  /**
   * Lists a page of stored entities, ordered by a `sort` of the kind. Only the last page is shorter
   * than `limit`. The result reflects every event that has been answered, and no entity is loaded.
   *
   * @throws InvalidEntityOptionError; EntityError, with the reason `outdated` if records of an
   * earlier definition of the kind could be missed, such as records that were stored before an
   * index was added
   */
  list(
    query: Filter<TKind> & SortedPage<SortOf<TKind>>,
    options?: AskOptions,
  ): Promise<(Listed<TKind> & { readonly cursor: string })[]>;
  /**
   * Lists a page of stored entities, ordered by the UTF-8 bytes of their keys. Only the last page
   * is shorter than `limit`. The result reflects every event that has been answered, and no entity
   * is loaded.
   *
   * @throws InvalidEntityOptionError; EntityError, with the reason `outdated` if records of an
   * earlier definition of the kind could be missed, such as records that were stored before an
   * index was added
   */
  list(
    query?: Filter<TKind> & Page<string> & { readonly descending?: boolean | undefined },
    options?: AskOptions,
  ): Promise<Listed<TKind>[]>;
  /**
   * Counts the entities that match the filter.
   *
   * @throws the errors of `list`
   */
  count(filter?: Filter<TKind>, options?: AskOptions): Promise<number>;
  /**
   * Passes each transition to `handle`, in order for each entity. The transaction `tx` also removes
   * the transition from the feed, so what `handle` writes in it is written exactly once. If
   * `handle` throws, the transition is retried.
   *
   * @throws InvalidEntityOptionError for a name that is not in `feeds`
   */
  feed<TName extends string>(
    name: FeedOf<TKind> | Computed<TName>,
    handle: (entry: FeedEntry<TKind>, tx: HandlerTransaction) => unknown,
    options?: FeedOptions,
  ): Feed;
  /**
   * Deletes a feed that the kind no longer declares, and resolves to the number of waiting
   * transitions that were removed. It deletes in batches, and `timeoutMs` applies to each batch.
   *
   * @throws InvalidEntityOptionError, EntityError
   */
  dropFeed(name: string, options?: AskOptions): Promise<number>;
}

const services = new WeakMap<Actors, ClusterEntities>();

/**
 * Makes this node host the entities of a kind. They are stored in `options.store`, or else in the
 * store given to `Cluster.start`. Each entity runs on exactly one node, and gets events from any
 * node, by its key. On a guest (a client of the cluster), the call serves nothing, and only gives
 * access to the entities of other nodes.
 *
 * @throws InvalidEntityOptionError
 */
export function entities<TKind extends AnyKind>(
  cluster: EntityCluster,
  kind: 0 extends 1 & TKind ? never : TKind & { readonly store?: never },
  options?: ServeOptions,
): EntitiesOf<TKind>;
/**
 * Gives access to a kind that other nodes serve. It needs only the kind's type:
 * `entities<typeof orderKind>(c, { name: 'orders' })`.
 */
export function entities<TKind extends AnyKind = never>(
  cluster: EntityCluster,
  options: [TKind] extends [never] ? never : { readonly name: TKind['name']; store?: never },
): Omit<EntitiesOf<TKind>, 'feed'>;
/** Gives access to entities that other nodes serve, typed by their machine or untyped. */
export function entities<TMachine extends AnyActorLogic>(
  cluster: EntityCluster,
  options: { readonly name: string; machine?: undefined; store?: undefined } & NoKind,
): Entities<TMachine>;
/**
 * Serves entities that begin with their first event. They have no `schema`, `index`, `history` or
 * `feeds`.
 *
 * @deprecated Use `entities(cluster, defineKind({ name, machine }), { store })`, which opens the
 * same records. Its defaults differ: see docs/internals/releases.md.
 * @throws InvalidEntityOptionError, UnstorableMachineError, UnsupportedXStateError
 */
export function entities<TMachine extends AnyActorLogic>(
  cluster: EntityCluster,
  options: EntityOptions<TMachine> & NoKind,
): Entities<TMachine>;
export function entities(
  cluster: EntityCluster,
  given: AnyKind | EntityOptions,
  more?: unknown,
): object {
  const serving = serveOptionsIn(more, isKind(given));
  const isGuest = internalsOf(cluster).actors.openLife?.isGuest === true;
  if (!isKind(given)) checkEntityOptions(given, isGuest);
  const service = serviceOf(cluster);
  const started = serve(service, given, serving);
  // Avoid an unhandled rejection if the application never awaits `started`. The error is not lost:
  // the first event that the application sends fails with it.
  started.catch(() => {});
  const { name } = given;
  // Prefer the definition that this node already serves under the name. With `ifServed: 'keep'`,
  // the node ignores `given` if an earlier call of `entities` has registered that name.
  const kind = isKind(given) ? (service.kindOf(name) ?? definitionOf(given)) : null;
  const get = (key: string) => service.refTo(name, checkKey(key));
  const handle = {
    get started() {
      const refusal = service.idleCopyError();
      return refusal ? Promise.reject(refusal) : started;
    },
    get,
    create: (key: string, input?: unknown, options?: CreateOptions) =>
      createEntity(service, name, key, input, options).then(() => get(key)),
    deliver: async (key: string, event: unknown, options?: EntityAskOptions) =>
      service.router.deliver(name, checkKey(key), event, options),
    ...deadLetterCalls(service, name),
    list: (query: object = {}, options?: AskOptions) =>
      wholePage(query, (part) => service.router.query(name, 'list', part, options)),
    count: async (filter: object = {}, options?: AskOptions) => {
      checkFilter('count', filter);
      return service.router.query(name, 'count', { ...filter }, options);
    },
    feed: (feed: string, handler: Handler, options?: FeedOptions) => {
      if (kind) return service.feed(kind, feed, handler, options, serving.ifServed);
      throw new InvalidEntityOptionError('feed() needs entities(cluster, kind), with `feeds`');
    },
    dropFeed: (feed: string, options?: AskOptions) =>
      dropFeed(feed, (part) =>
        // Ignore `options` unless it is an object: `names.map(dropFeed)` passes the array index as
        // the second argument.
        service.router.query(name, 'dropFeed', part, typeof options === 'object' ? options : {}),
      ),
    ...adminCalls(service.router, name),
    stop: given.machine === undefined ? async () => service.stop(name) : service.stopOf(name),
  };
  const machine = kind?.machine.source ?? given.machine;
  const version = machine && (kind?.version ?? given.version ?? 1);
  const beginsWithEvent = kind?.input !== null;
  const schema = kind?.schema ?? null;
  const definition = { name, machine, version, beginsWithEvent, schema };
  liveKinds.set(
    ownedByThisCopy(handle),
    new LiveKind(definition, service.router, () => service.kindOf(name)),
  );
  return handle;
}

function serve(
  service: ClusterEntities,
  given: AnyKind | EntityOptions,
  { store: ownStore, ifServed }: ServeOptions,
): Promise<void> {
  if (isKind(given)) return service.serve(definitionOf(given), ownStore ?? null, ifServed);
  const { machine, store } = given;
  if (machine === undefined || store === undefined) return service.started();
  return service.serve(entityKindOf({ ...given, machine }), store);
}

/** The names of the kinds that connected nodes serve, once they have announced them. */
export async function announcedKinds(cluster: EntityCluster): Promise<readonly string[]> {
  const service = serviceOf(cluster);
  await service.started();
  return service.kinds;
}

/**
 * Returns the cluster object's `ClusterEntities`, which all its kinds share. The first call creates
 * it.
 */
export function serviceOf(cluster: EntityCluster): ClusterEntities {
  const internals = internalsOf(cluster);
  const { actors } = internals;
  const service =
    services.get(actors) ??
    new ClusterEntities({ ...internals, probe: (node) => answers(cluster, node) });
  services.set(actors, service);
  return service;
}

function internalsOf(cluster: EntityCluster): ActorInternals {
  const internals = ActorsOwner.internals(cluster?.actors);
  if (internals !== undefined) return internals;
  throw new InvalidEntityOptionError('the first argument must be Cluster or createCluster()');
}

/** Whether the node may be alive. False only if its address refuses connections. */
async function answers(cluster: EntityCluster, node: string): Promise<boolean> {
  try {
    await cluster.roundTrip(node, { timeoutMs: 500 });
    return true;
  } catch (error) {
    return fieldsOf(error).reason !== 'refused';
  }
}

/** `TName` if it is computed, as `string` is, so that the compiler cannot check it. */
type Computed<TName extends string> =
  Record<never, never> extends Record<TName, true> ? TName : never;
