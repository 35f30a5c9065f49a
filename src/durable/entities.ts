/** Machines by key, whose state outlives every process. */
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
  type IndexOf,
  isKind,
  type NoKind,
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
import type { HistoryEntry } from './record/step-entry.ts';
import { EntityService } from './service/entity-service.ts';
import type { HandlerTransaction, Transaction } from './store/transaction.ts';

/** `Cluster`, or a cluster returned by `createCluster()`. */
export interface EntityCluster {
  readonly actors: ActorsOwner;
  roundTrip(target: string, options?: { readonly timeoutMs?: number }): Promise<number>;
}

/** The stored state of an entity. An object with the `id` stands for each of its own actors. */
export type EntityState<TMachine extends AnyActorLogic = AnyActorLogic> = Readonly<
  Pick<
    SnapshotFrom<TMachine>,
    Extract<keyof SnapshotFrom<TMachine>, 'status' | 'value' | 'context' | 'output' | 'error'>
  >
> &
  OpenWork & {
    /** Why the entity is halted or unreadable. Missing while it works. */
    readonly halted?: string;
    /** As in XState. The method is not enumerable, so a copy of the state lacks it. */
    matches(
      state: TMachine extends AnyStateMachine ? StateValueFrom<TMachine> : StateValue,
    ): boolean;
  };

export interface Entities<TMachine extends AnyActorLogic = AnyActorLogic>
  extends AdminCalls,
    DeadLetterCalls {
  /** Resolves when this node knows which nodes serve which entities. */
  readonly started: Promise<void>;
  /** Starts nothing: an entity starts with its first event. */
  get(key: string): EntityRef<MessageOf<TMachine>, EntityState<TMachine>, OutputFrom<TMachine>>;
  /** Hands the entities of this node to the remaining nodes, like `Cluster.stop()`. */
  stop(): Promise<void>;
}

/** The stored state of an entity of a kind. */
export type StateOf<TKind extends AnyKind> = EntityState<TKind['machine']> & {
  /** Grows with each new record, within one life of the key. */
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
   * Resolves when the event is stored. It runs later, once; if it is refused, it is a dead letter.
   *
   * @throws EntityError, TransactionError
   */
  post(event: Question<EventOf<TKind>>, options?: PostOptions): Promise<void>;
  /**
   * A page of the steps, oldest first. The last page is empty. Does not start the entity.
   *
   * @throws InvalidEntityOptionError for a kind without `history`; EntityError
   */
  history(page?: HistoryPage): Promise<HistoryEntry<TKind>[]>;
}

export interface CreateOptions extends Omit<EntityAskOptions, 'once'> {
  /** Your open transaction in the database of the store. The call takes effect at its commit. */
  readonly tx?: Transaction | SqliteDatabase | undefined;
}

export interface PostOptions extends CreateOptions, EntityAskOptions {}

/** Of `node:sqlite`, `better-sqlite3` or `libsql`. */
interface SqliteDatabase {
  prepare(sql: string): unknown;
}

/** All given conditions must hold. */
export interface Filter<TKind extends AnyKind> {
  /** A state with its children, or any of several states. */
  readonly in?: StatePath<TKind['machine']> | readonly StatePath<TKind['machine']>[];
  /** Equal values of `index`. `undefined` is refused: it must not list all customers. */
  readonly where?: [keyof IndexOf<TKind>] extends [never] ? never : Partial<IndexOf<TKind>>;
  /** `halted` includes unreadable entities. */
  readonly status?: 'active' | 'done' | 'halted';
  /** The state has not changed for this time. */
  readonly olderThanMs?: number;
}

export interface Page<TPosition> {
  /** The `key` or `seq` of the last item of the page before. */
  readonly after?: TPosition | undefined;
  /** Default: 100. At most 1,000. */
  readonly limit?: number | undefined;
}

export type Listed<TKind extends AnyKind> = StateOf<TKind> & {
  readonly key: string;
  /** When `value` last changed. */
  readonly since: Date;
};

/** A step with nothing hidden, and the context that was stored with it. */
export type FeedEntry<TKind extends AnyKind> = HistoryEntry<TKind> & {
  readonly context: SnapshotFrom<TKind['machine']> extends { context: infer T } ? T : never;
};

export interface EntitiesOf<TKind extends AnyKind> extends Omit<Entities, 'get'> {
  /** Starts nothing. */
  get(key: string): Entity<TKind>;
  /**
   * Resolves when the first state is stored. A repetition with an equal input does nothing.
   * With `tx` it resolves when the creation is stored, and a refusal is a dead letter.
   *
   * @throws EntityError, with the reason `exists` for another input
   */
  create(
    key: string,
    ...rest: undefined extends InputFrom<TKind['machine']>
      ? [input?: InputFrom<TKind['machine']>, options?: CreateOptions]
      : [input: InputFrom<TKind['machine']>, options?: CreateOptions]
  ): Promise<Entity<TKind>>;
  /**
   * A page of stored entities, by the UTF-8 bytes of their keys. Only the last page is short. It
   * has each answered event, and wakes no entity.
   *
   * @throws InvalidEntityOptionError; EntityError, `outdated` where old records could be missed
   */
  list(query?: Filter<TKind> & Page<string>, options?: AskOptions): Promise<Listed<TKind>[]>;
  /** The number of entities on all pages of `list`. @throws the errors of `list` */
  count(filter?: Filter<TKind>, options?: AskOptions): Promise<number>;
  /**
   * Passes each step to `handle`, in order for each entity. `tx` also removes the step, so what
   * `handle` writes there is written once. A step that throws is tried again.
   *
   * @throws InvalidEntityOptionError for a name that is not in `feeds`
   */
  feed(
    name: string,
    handle: (entry: FeedEntry<TKind>, tx: HandlerTransaction) => unknown,
    options?: FeedOptions,
  ): Feed;
  /**
   * Ends a feed that the kind no longer declares, and resolves to the number of removed steps.
   *
   * @throws InvalidEntityOptionError, EntityError
   */
  dropFeed(name: string): Promise<number>;
}

const services = new WeakMap<Actors, EntityService>();

/**
 * Serves a kind, in the store of `Cluster.start` or in its own `store`. Each entity runs on exactly
 * one node, and gets events from any node, by its key. A guest only asks.
 *
 * @throws InvalidEntityOptionError
 */
export function entities<TKind extends AnyKind>(
  cluster: EntityCluster,
  kind: 0 extends 1 & TKind ? never : TKind & { readonly store?: never },
  options?: ServeOptions,
): EntitiesOf<TKind>;
/** Only asks, and needs only the type: `entities<typeof orderKind>(c, { name: 'orders' })`. */
export function entities<TKind extends AnyKind = never>(
  cluster: EntityCluster,
  options: [TKind] extends [never] ? never : { readonly name: TKind['name']; store?: never },
): Omit<EntitiesOf<TKind>, 'feed'>;
/** Only asks, with the types of a machine or without types. */
export function entities<TMachine extends AnyActorLogic>(
  cluster: EntityCluster,
  options: { readonly name: string; machine?: undefined; store?: undefined } & NoKind,
): Entities<TMachine>;
/**
 * Serves entities that begin with their first event. They have no `schema`, `index`, `history` or
 * `feeds`.
 *
 * @deprecated Use `entities(cluster, defineKind({ name, machine }), { store })`, which opens the
 * same records. Its defaults differ: see "Without `defineKind`" in docs/durable.md.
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
  // Without an `await`, the first event reports the failure.
  started.catch(() => {});
  const { name } = given;
  // With `ifServed: 'keep'`, the node may serve an earlier definition.
  const kind = isKind(given) ? (service.kindOf(name) ?? definitionOf(given)) : null;
  const get = (key: string) => service.refTo(name, checkKey(key));
  const create = async (key: string, input: unknown, options?: CreateOptions) => {
    await service.router.create(name, checkKey(key), input, options);
    return get(key);
  };
  const handle = {
    get started() {
      const refusal = service.idleCopyError();
      return refusal ? Promise.reject(refusal) : started;
    },
    get,
    create: (key: string, input?: unknown, options?: CreateOptions) => {
      if (options?.tx === undefined) return create(key, input, options);
      const created = service.post('create', name, key, { type: 'xstate.init', input }, options);
      return created.then(() => get(key));
    },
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
    dropFeed: (feed: string) =>
      dropFeed(feed, (part) => service.router.query(name, 'dropFeed', part)),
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
  service: EntityService,
  given: AnyKind | EntityOptions,
  { store: ownStore, ifServed }: ServeOptions,
): Promise<void> {
  if (isKind(given)) return service.serve(definitionOf(given), ownStore ?? null, ifServed);
  const { machine, store } = given;
  if (machine === undefined || store === undefined) return service.started();
  return service.serve(entityKindOf({ ...given, machine }), store);
}

/** The service shared by all kinds of a cluster object. */
export function serviceOf(cluster: EntityCluster): EntityService {
  const internals = internalsOf(cluster);
  const { actors } = internals;
  const service =
    services.get(actors) ??
    new EntityService({ ...internals, probe: (node) => answers(cluster, node) });
  services.set(actors, service);
  return service;
}

function internalsOf(cluster: EntityCluster): ActorInternals {
  const internals = ActorsOwner.internals(cluster?.actors);
  if (internals !== undefined) return internals;
  throw new InvalidEntityOptionError('the first argument must be Cluster or createCluster()');
}

/** False only if the address of the node refuses connections. */
async function answers(cluster: EntityCluster, node: string): Promise<boolean> {
  try {
    await cluster.roundTrip(node, { timeoutMs: 500 });
    return true;
  } catch (error) {
    return fieldsOf(error).reason !== 'refused';
  }
}
