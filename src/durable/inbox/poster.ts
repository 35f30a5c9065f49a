/**
 * Puts the posts of this node's program into the inbox, during one life of the node: through a
 * transaction of the program, through a node that serves the kind, or straight into the store.
 */
import type { EventObject } from 'xstate';
import type { Life } from '../../actors/actors.ts';
import { checkAskOptions, timeLimitMs, usableSignal } from '../../actors/association/deadlines.ts';
import { onAbort } from '../../actors/association/on-abort.ts';
import type { EntityPostOptions, EntityRef } from '../../actors/refs/entity-ref.ts';
import { type Delivered, NotSerializableError } from '../../errors/actors.ts';
import {
  EntityError,
  type EntityErrorReason,
  MessagesWaitError,
  NotStorableError,
} from '../../errors/durable.ts';
import { StoreError, TransactionError } from '../../errors/stores.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits.ts';
import { checkBy, checkKey, idOfOnce } from '../entity/checked-strings.ts';
import { checkEvent } from '../entity/event-checks.ts';
import { shardOf } from '../entity/shard-of.ts';
import { RecordForm } from '../executor/record-form.ts';
import { checkMayWait } from '../feed/locking-handlers.ts';
import { withinStep } from '../feed/open-calls.ts';
import { writeMessage } from '../record/message.ts';
import { storedReferences } from '../record/stored-references.ts';
import type { EntityMesh } from '../routing/entity-mesh.ts';
import { type PostArguments, storePost } from '../routing/post-query.ts';
import type { Router } from '../routing/router.ts';
import type { EntityStore, StoreSession } from '../store/entity-store.ts';
import type { StoreAddress, TransactionRow } from '../store/letters.ts';
import { insertInMemory } from '../store/memory/user-transaction.ts';
import { insertWithPostgres, markTransaction } from '../store/postgres/user-transaction.ts';
import { isDatabase } from '../store/sqlite/driver.ts';
import { insertWithDatabase, insertWithQuery } from '../store/sqlite/user-transaction.ts';
import type { Transaction } from '../store/transaction.ts';
import { backoffMs, pause } from '../support/timers.ts';
import { CommitNotifier } from './commit-notifier.ts';
import { type Turn, WaitingPosts } from './waiting-posts.ts';

export interface PosterHost {
  readonly mesh: EntityMesh;
  readonly router: Pick<Router, 'query'>;
  refTo(kind: string, key: string): EntityRef;
  /** The store of a kind that the program has given to `entities`, or else that of the node. */
  storeOf(kind: string): Home | null;
}

/** `isSure`: the program has the kind itself, or nodes serve the kind from this store. */
export interface Home {
  readonly store: EntityStore;
  readonly isSure: boolean;
}

interface Call {
  readonly kind: string;
  readonly key: string;
  readonly once: string | null;
  readonly body: Uint8Array;
  /** By `clock.now`. */
  readonly until: number;
  readonly signal: AbortSignal | undefined;
  delivered: Delivered;
  /** The last failure of the store. */
  cause: unknown;
}

export class Poster {
  readonly #life: Life;
  readonly #host: PosterHost;
  readonly #hints: CommitNotifier;
  /** Of the calls that keep their order: by `kind/key`, and by transaction. */
  readonly #lastCalls = new Map<unknown, Promise<unknown>>();
  readonly #waiting = new WaitingPosts();
  /** For stores from which this node serves nothing. */
  readonly #sessions = new Map<EntityStore, Promise<StoreSession>>();
  /** Kinds whose shards the store of the node has. */
  readonly #found = new Set<string>();
  /** By kind: the id of the store that has got posts while no node said where the kind lives. */
  readonly #guessed = new Map<string, string>();
  #form: RecordForm | null = null;
  #open = 0;
  #isStopped = false;

  constructor(life: Life, host: PosterHost) {
    this.#life = life;
    this.#host = host;
    this.#hints = new CommitNotifier(host.mesh, life.ports.clock);
  }

  /**
   * With `create`, the event has the `input` of a new entity. With a database of SQLite as `tx`,
   * the row is inserted before the call returns, or the call throws.
   */
  post(
    type: 'event' | 'create',
    kind: string,
    key: string,
    event: unknown,
    options: EntityPostOptions,
  ): Promise<void> {
    checkAskOptions(options, 'by', 'tx', ...(type === 'event' ? ['once'] : []));
    const { tx, once, timeoutMs = DURABLE.askMs } = options;
    const call: Call = {
      kind,
      key: checkKey(key),
      once: once === undefined ? null : idOfOnce(once),
      body: this.#bodyOf(type, `${kind}/${key}`, event, checkBy(options.by) ?? null),
      until: this.#life.ports.clock.now() + timeLimitMs(timeoutMs),
      signal: usableSignal(options.signal) ?? undefined,
      delivered: 'no',
      cause: undefined,
    };
    if (call.signal?.aborted) throw failure(call, 'cancelled', call.signal.reason);
    if (tx === undefined) {
      checkMayWait();
      return this.#inTurn(`${kind}/${key}`, call, () => this.#store(call));
    }
    if (isDatabase(tx)) {
      const { address, isSure } = this.#ownAddress(kind) ?? refuse('no_store');
      if (address.store !== 'sqlite') refuse('other_database');
      insertWithDatabase(tx, address, this.#rowOf(call, isSure));
      if (this.#isGuess(isSure)) this.#guess(kind, address.id);
      this.#hints.expect(kind, key);
      return Promise.resolve();
    }
    if (!isTransaction(tx)) refuse('no_transaction');
    const insert = this.#waiting.add(tx, (turn) => this.#insert(call, tx, turn));
    return withinStep(tx, this.#inTurn(tx, call, insert));
  }

  /** Opens a store that this node does not serve from: a post with `tx` needs its address. */
  async open(store: EntityStore): Promise<void> {
    await this.#sessionOf(store);
  }

  /** Nodes may have begun to serve a kind. Tells of posts that have gone to another store. */
  announced(): void {
    const { routes } = this.#host.mesh;
    for (const [kind, storeId] of this.#guessed) {
      if (!routes.isServed(kind)) continue;
      this.#guessed.delete(kind);
      if (!routes.isElsewhere(kind, storeId)) continue;
      const why =
        'this node has posted them to another store than that of the kind. Only a node that serves from there passes them on, and later posts may overtake them';
      this.#life.reporter.entityTroubled(kind, new MessagesWaitError(kind, why));
    }
  }

  /** A guest serves nothing, so its store need not be that of a kind which it has been given. */
  #isGuess(isSure: boolean): boolean {
    return !isSure || this.#life.isGuest === true;
  }

  #guess(kind: string, storeId: string): void {
    this.#guessed.set(kind, storeId);
    this.announced();
  }

  /** Resolves when the stores that only posts have opened are closed. Null without any. */
  stop(): Promise<unknown> | null {
    this.#isStopped = true;
    this.#hints.stop();
    const closed = [...this.#sessions.values()].map(async (session) => (await session).close());
    this.#sessions.clear();
    return closed.length === 0 ? null : Promise.allSettled(closed);
  }

  /** @throws EntityError, NotSerializableError */
  #bodyOf(type: 'event' | 'create', entity: string, event: unknown, from: string | null) {
    const { node, ports } = this.#life;
    this.#form ??= new RecordForm(storedReferences(node.foreign, this.#host.refTo));
    try {
      if (type === 'event') checkEvent(event);
      // The receiver needs these bytes to compare two events with the same `once`, or two inputs.
      this.#form.outside.writeAsMessage(event);
      const bytes = this.#form.writeEvent(event as EventObject, (question) => question);
      const trace = ports.counters.probe?.trace() ?? null;
      return writeMessage({ type, from, event: bytes, back: null, trace });
    } catch (cause) {
      if (cause instanceof NotStorableError)
        throw new NotSerializableError(cause.path, cause.reason);
      throw new EntityError(entity, 'not_an_event', 'no', { cause });
    }
  }

  /** Runs the work when the earlier calls of the lane have ended, however they have. */
  async #inTurn(lane: unknown, call: Call, work: () => Promise<void>): Promise<void> {
    const limit = DURABLE.maxOpenRequests;
    if (this.#open >= limit)
      throw failure(call, 'overloaded', new RangeError(`the limit is ${limit}`));
    const before = this.#lastCalls.get(lane);
    const done = before ? this.#inTime(call, before).then(work) : work();
    const last = Promise.allSettled([before, done]).then(() => {
      this.#open -= 1;
      if (this.#lastCalls.get(lane) === last) this.#lastCalls.delete(lane);
    });
    this.#open += 1;
    this.#lastCalls.set(lane, last);
    return done;
  }

  /** Null when the nodes that serve the kind have another store, or may have one. */
  #homeOf(kind: string): Home | null {
    const { mesh, storeOf } = this.#host;
    const home = storeOf(kind);
    if (home === null || !this.#isGuess(home.isSure)) return home;
    const id = this.#addressOf(home)?.id;
    // A store keeps the shards of a kind that has left it.
    if (home.isSure || !mesh.routes.isServed(kind)) {
      return id && mesh.routes.isElsewhere(kind, id) ? null : home;
    }
    return mesh.routes.storesOf(kind).every((each) => each === id)
      ? { ...home, isSure: true }
      : null;
  }

  #addressOf({ store }: Home): StoreAddress | null {
    return store.addressOf?.(this.#life.clusterName) ?? null;
  }

  #ownAddress(kind: string): { readonly address: StoreAddress; readonly isSure: boolean } | null {
    const home = this.#homeOf(kind);
    const address = home && this.#addressOf(home);
    return home && address && { address, isSure: home.isSure };
  }

  // ---- in a transaction -------------------------------------------------------------------------

  /** Nothing is repeated or given up in the transaction: it belongs to the program. */
  async #insert(call: Call, tx: Transaction, turn: Turn): Promise<void> {
    const { kind, key } = call;
    const own = this.#ownAddress(kind);
    // While a node is asked, a client of a pool may go on to the transaction of another caller.
    const isMarked = own === null && isOfPostgres(tx);
    if (isMarked) await markTransaction(turn.tx);
    const address =
      own?.address ??
      (await this.#ask(call, 'address', null).finally(turn.waited)) ??
      refuse('no_store');
    const row = this.#rowOf(call, own?.isSure ?? true);
    if (address.store === 'postgres') await insertWithPostgres(turn.tx, address, row, isMarked);
    else if (isOfPostgres(tx)) refuse('other_database');
    else if (address.store === 'sqlite') await insertWithQuery(turn.tx, address, row);
    else await insertInMemory(tx, address.id, row);
    if (own && this.#isGuess(own.isSure)) this.#guess(kind, address.id);
    this.#hints.expect(kind, key);
  }

  #rowOf({ kind, key, once, body }: Call, isSure: boolean): TransactionRow {
    return { cluster: this.#life.clusterName, kind, key, shard: shardOf(key), once, body, isSure };
  }

  // ---- without one ------------------------------------------------------------------------------

  async #store(call: Call): Promise<void> {
    const { clock, random } = this.#life.ports;
    const { kind, key, once, body } = call;
    const { routes, self } = this.#host.mesh;
    const callId = Buffer.from(random.bytes(12)).toString('base64url');
    const args: PostArguments = { key, once, body, callId, timeoutMs: call.until - clock.now() };
    // A node that has the store needs no other node, and one that serves has a session already.
    // The role of a guest may only read.
    const answerer = routes.answererOf(kind, 0);
    const asks = answerer === self || (answerer !== undefined && this.#life.isGuest);
    const home = asks ? null : this.#homeOf(kind);
    for (let failures = 0; home !== null; failures += 1) {
      try {
        if (await this.#storeIn(home, call, args)) return;
        break;
      } catch (error) {
        if (error instanceof EntityError) throw error;
        if (this.#isStopped) throw failure(call, 'stopped', undefined);
        if (!(error instanceof StoreError && error.retryable)) throw failure(call, 'store', error);
        call.cause = error;
      }
      await this.#inTime(call, pause(clock, backoffMs(failures)));
    }
    await this.#ask(call, 'post', args);
  }

  /** False when nothing shows that the kind lives in this store. */
  async #storeIn({ store: home, isSure }: Home, call: Call, args: PostArguments): Promise<boolean> {
    const { kind, key, delivered } = call;
    const store = await this.#inTime(call, this.#sessionOf(home));
    const { mesh } = this.#host;
    const isGuess = this.#isGuess(isSure);
    // A guest learns the id of its store only now. After a lost reply, the post may be here.
    if (isGuess && delivered === 'no' && mesh.routes.isElsewhere(kind, store.id)) return false;
    if (!isSure && !this.#found.has(kind)) {
      for (const shard of await this.#inTime(call, store.shards())) this.#found.add(shard.kind);
      if (!this.#found.has(kind)) return false;
    }
    const posted = () => {
      if (isGuess) this.#guess(kind, store.id);
      const owner = mesh.routes.ownerOf(kind, shardOf(key));
      if (owner === undefined) this.#hints.expect(kind, key);
      else mesh.nudge(owner, kind, [key]);
    };
    const served = { kind: { name: kind }, store, clock: this.#life.ports.clock, posted };
    call.delivered = 'maybe';
    await this.#inTime(call, storePost(served, args)).catch((error) => {
      if (error instanceof StoreError && error.outcome === 'undone') call.delivered = delivered;
      throw error;
    });
    return true;
  }

  #sessionOf(store: EntityStore): Promise<StoreSession> {
    const { clusterName, ports, isGuest } = this.#life;
    if (this.#isStopped) throw new StoreError(store.name, 'closed', 'undone');
    const present = this.#sessions.get(store);
    if (present) return present;
    const opened = store.open(clusterName, ports.clock, { mustExist: isGuest });
    this.#sessions.set(store, opened);
    opened.catch(() => this.#sessions.delete(store));
    return opened;
  }

  // ---- waiting ----------------------------------------------------------------------------------

  /** The failure of a query becomes that of the post, which is only safe to repeat with `once`. */
  async #ask<TName extends 'post' | 'address'>(call: Call, name: TName, args: unknown) {
    if (this.#isStopped) throw failure(call, 'stopped', undefined);
    const timeoutMs = Math.max(1, call.until - this.#life.ports.clock.now());
    try {
      return await this.#host.router.query(call.kind, name, args, {
        timeoutMs,
        signal: call.signal,
      });
    } catch (error) {
      if (!(error instanceof EntityError)) throw error;
      if (name === 'post' && call.delivered === 'no') call.delivered = error.delivered;
      throw failure(call, error.reason, error.cause);
    }
  }

  /** Rejects when the time of the call is over, or its signal is aborted. */
  #inTime<T>(call: Call, awaited: Promise<T>): Promise<T> {
    const { clock } = this.#life.ports;
    const { signal, until } = call;
    return new Promise((resolve, reject) => {
      let detach: (() => void) | undefined;
      const end = () => {
        clock.clearTimeout(timer);
        detach?.();
      };
      const fail = (error: unknown) => {
        end();
        reject(error);
      };
      const cancel = () => fail(failure(call, 'cancelled', signal?.reason));
      const timeOut = () => fail(failure(call, 'timeout', call.cause));
      const timer = clock.setTimeout(timeOut, Math.max(0, until - clock.now()));
      if (signal) detach = onAbort(signal, cancel);
      awaited.then((value) => {
        end();
        resolve(value);
      }, fail);
    });
  }
}

function failure({ kind, key, once, delivered }: Call, reason: EntityErrorReason, cause: unknown) {
  return new EntityError(`${kind}/${key}`, reason, delivered, {
    cause,
    isRepeatable: once !== null,
  });
}

function refuse(reason: TransactionError['reason']): never {
  throw new TransactionError(reason);
}

/** A pool of `pg` has a `totalCount`. Other pools are found out, as they have no transaction. */
function isTransaction(tx: unknown): tx is Transaction {
  const { query, totalCount } = fieldsOf(tx);
  return typeof query === 'function' && totalCount === undefined;
}

/** True for a `pg` client or an adapter, whose transaction SQL for another store would abort. */
function isOfPostgres(tx: Transaction): boolean {
  const { escapeIdentifier, dialect } = fieldsOf(tx);
  return typeof escapeIdentifier === 'function' || dialect === 'postgres';
}
