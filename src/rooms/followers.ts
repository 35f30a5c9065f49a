/**
 * Implements a room's `snapshots$`. A follower finds the room with a keyed request, which waits
 * while the room is moving. It then observes the room like a remote actor, and looks it up again
 * when the room leaves that node.
 */
import * as v from 'valibot';
import { withMatches } from '../actors/refs/matches.ts';
import type { Sink } from '../actors/refs/observe.ts';
import type { StateSink } from '../actors/refs/state-subscriptions.ts';
import { copyOf } from '../codec/copy.ts';
import { EntityError, type EntityErrorReason } from '../errors/durable.ts';
import { fieldsOf } from '../fields.ts';
import { ROOMS } from '../limits/rooms.ts';
import { LIMITS } from '../limits.ts';
import type { Timer } from '../ports.ts';
import { runWithoutContext } from '../system/no-context.ts';
import { Mirror } from './mirror.ts';
import { failure, UPDATE, type Update } from './protocol.ts';
import type { RoomClient } from './room-client.ts';
import { roomError } from './room-errors.ts';

const LOST = "it was lost in a crash, a partition or a move, or was deleted. See the nodes' logs";
const TOO_MANY = 'this process follows too many rooms and actors. Raise `limits.maxObservers`';

interface RoomSink extends Omit<Sink<unknown>, 'next'> {
  /** Called with each new state. No web page shares it, so the application may modify it. */
  next?(state: unknown): void;
  /**
   * Called with each raw update as it arrives, including updates which say that the key has no
   * room. The update must not be modified.
   */
  updated?(update: Update): void;
  /** Called in place of the first `updated`, if the application has got the latest update. */
  missed?(): void;
}

/** The followed rooms of all kinds on one node. The subscribers of a room share its follower. */
export class Followers {
  readonly #byRoom = new Map<string, Follower>();
  readonly #queued = new Set<Follower>();
  #lookups = 0;

  subscribe(client: RoomClient, key: string, sink: RoomSink): () => void {
    const room = `${client.name}/${key}`;
    const present = this.#byRoom.get(room);
    if (present) return present.add(sink);
    // Apply `maxObservers` on the subscriber's side too. The node that owns a room applies the same
    // limit, and moves can bring all followed rooms to one node.
    if (this.#byRoom.size >= (client.actors.openLife?.limits ?? LIMITS).maxObservers) {
      sink.error(roomError(room, 'snapshots$', failure('overloaded', TOO_MANY)));
      return () => {};
    }
    const follower = new Follower(this, client, key, room);
    this.#byRoom.set(room, follower);
    this.enqueue(follower);
    return follower.add(sink);
  }

  /** Whether the room is followed, and runs on this node. */
  isLocal(client: RoomClient, key: string): boolean {
    return this.#byRoom.get(`${client.name}/${key}`)?.isLocal === true;
  }

  /**
   * Prepares a request whose reply contains an update. If the room is followed, the request passes
   * `has`, so that the reply may contain patches. `restore` returns the whole update.
   */
  baseFor(client: RoomClient, key: string, method: 'ask' | 'snapshot') {
    const room = `${client.name}/${key}`;
    const mirror = this.#byRoom.get(room)?.mirror;
    const base = mirror?.newest;
    const restore = (update: Update | undefined) => {
      if (!update || !base || !client.codec) return update;
      const whole = mirror.restore(update, base, client.codec);
      if (!whole) throw roomError(room, method, failure('unreadable', undefined, 'maybe'));
      return whole;
    };
    return { has: base?.stamp, restore };
  }

  /** Reads a room for the web handler. The result must not be modified. */
  async read(client: RoomClient, key: string): Promise<Update | undefined> {
    const { has, restore } = this.baseFor(client, key, 'snapshot');
    return restore(await client.request(key, 'read', has));
  }

  enqueue(follower: Follower): void {
    this.#queued.add(follower);
    if (this.#lookups < ROOMS.maxLookups) void runWithoutContext(() => this.#lookUp());
  }

  remove(follower: Follower): void {
    this.#byRoom.delete(follower.room);
    this.#queued.delete(follower);
  }

  /** Completes all subscriptions, because this node has stopped. */
  completeAll(): void {
    for (const follower of [...this.#byRoom.values()]) follower.finish();
  }

  async #lookUp(): Promise<void> {
    this.#lookups += 1;
    for (const follower of this.#queued) {
      this.#queued.delete(follower);
      await follower.find();
    }
    this.#lookups -= 1;
  }
}

/**
 * Follows one room for all its subscribers in this process. Its methods `next`, `error` and
 * `complete` receive the updates from the node that currently owns the room.
 */
class Follower implements StateSink {
  readonly room: string;
  /**
   * Whether the room runs on this node. It is also false while the room is being looked up, as
   * during a move.
   */
  isLocal = false;
  readonly mirror = new Mirror();
  /** The context to which the patches of the subscription's next update apply. */
  #base = this.mirror.newest;
  readonly #all: Followers;
  readonly #client: RoomClient;
  readonly #key: string;
  readonly #sinks = new Set<RoomSink>();
  #update: Update | undefined;
  #last: { readonly id: number; readonly revision: number; snapshot(): unknown } | null = null;
  /**
   * Whether the last update had no state, which means that the room was deleted. The `complete`
   * that follows is then final, and not a move.
   */
  #isEnding = false;
  #isOver = false;
  #unsubscribe: (() => void) | null = null;
  #failingSince: number | null = null;
  #retry: Timer = null;

  constructor(all: Followers, client: RoomClient, key: string, room: string) {
    this.#all = all;
    this.#client = client;
    this.#key = key;
    this.room = room;
  }

  get has(): number {
    return this.#base.stamp;
  }

  add(sink: RoomSink): () => void {
    this.#sinks.add(sink);
    if (this.#update) sink.updated?.(this.#update);
    else if (this.#last) sink.missed?.();
    if (this.#last) sink.next?.(this.#last.snapshot());
    return () => {
      if (this.#sinks.delete(sink) && this.#sinks.size === 0) this.#close();
    };
  }

  async find(): Promise<void> {
    try {
      const ref = await this.#client.request(this.#key, 'find', undefined);
      this.isLocal = ref.nodeId === this.#client.actors.openLife?.self.id;
      if (this.#isOver) return;
      const { actors } = this.#client;
      const owner = actors.associationTo(ref.nodeId, ref.uid);
      this.#unsubscribe = actors.node.stateSubscriptions.subscribe(owner, ref.number, this);
    } catch (error) {
      this.error(error);
    }
  }

  next(message: unknown): void {
    const { codec } = this.#client;
    const parsed = v.safeParse(UPDATE, message);
    if (!parsed.success || !codec) return this.#fail('unreadable');
    const update = this.mirror.restore(parsed.output, this.#base, codec);
    if (!update) {
      // The owner resends its state after a link was replaced, and that state may have crossed a
      // confirmation with an older stamp. A new subscription begins with the whole context.
      this.#unsubscribe?.();
      return this.complete();
    }
    const [id, revision, state, , , stamp] = update;
    this.#base = this.mirror.newest;
    this.#failingSince = null;
    this.#update = update;
    // Subscribers need a copy only if pages get this state, or the next patches apply to it.
    const needsCopy = stamp !== undefined || [...this.#sinks].some((sink) => sink.updated);
    for (const sink of this.#sinks) sink.updated?.(update);
    if (this.#last && id !== this.#last.id) return this.#fail('not_found', LOST);
    if (id === null) return;
    this.#isEnding = state === undefined;
    if (state === undefined || (this.#last && revision <= this.#last.revision)) return;
    const sinks = [...this.#sinks];
    if (!needsCopy) this.#update = undefined;
    let kept: unknown;
    const snapshot = () => {
      kept ??= withMatches(needsCopy ? copyOf(state) : state);
      return kept;
    };
    this.#last = { id, revision, snapshot };
    const emitted = sinks.some((sink) => sink.next) && snapshot();
    for (const sink of sinks) sink.next?.(emitted);
    if (state.status === 'done') this.finish();
  }

  complete(): void {
    this.isLocal = false;
    if (this.#isEnding || this.#isStopping) this.finish();
    else if (!this.#isOver) this.#all.enqueue(this);
  }

  error(error: unknown): void {
    this.isLocal = false;
    if (this.#isOver) return;
    const { reason, cause } = fieldsOf(error);
    if (this.#isStopping) this.finish();
    else if (reason === 'failed') this.#fail('not_found', cause);
    else if (reason === 'not_serializable') this.#fail('not_storable', cause);
    else if (reason === 'unreadable') this.#fail(reason, cause);
    else if (reason === 'busy' && !this.#last) this.#fail('overloaded', TOO_MANY);
    else if (reason === 'overloaded' && !this.#last) this.#fail(reason, cause);
    else this.#retryAfter(error);
  }

  finish(): void {
    for (const sink of this.#close()) sink.complete();
  }

  get #isStopping(): boolean {
    // Before the node's first start, the subscription waits.
    return this.#client.codec !== null && this.#client.actors.openLife?.isLeaving() !== false;
  }

  #retryAfter(error: unknown): void {
    const { clock } = this.#client;
    const { reason, cause } = error instanceof EntityError ? error : failure('timeout', error);
    this.#failingSince ??= clock.now();
    const failingMs = clock.now() - this.#failingSince;
    if (this.#last && reason === 'not_served' && failingMs >= ROOMS.unservedMs) {
      return this.#fail('not_found', LOST);
    }
    if (failingMs >= ROOMS.unreachedMs) return this.#fail(reason, cause);
    const delayMs = Math.min(Math.max(failingMs, ROOMS.minRetryMs), ROOMS.maxRetryMs);
    this.#retry = clock.setTimeout(() => this.#all.enqueue(this), delayMs);
  }

  #fail(reason: EntityErrorReason, cause?: unknown): void {
    const error = roomError(this.room, 'snapshots$', failure(reason, cause));
    for (const sink of this.#close()) sink.error(error);
  }

  /**
   * Stops following the room, and returns the remaining subscribers. If one of them subscribes
   * again, it gets a new follower.
   */
  #close(): readonly RoomSink[] {
    if (this.#isOver) return [];
    this.#isOver = true;
    this.#all.remove(this);
    this.#client.clock.clearTimeout(this.#retry);
    this.#unsubscribe?.();
    return [...this.#sinks];
  }
}
