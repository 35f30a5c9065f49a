/** The entities of this node's shards: finds the one that a request is for, and lets shards go. */
import type { AnyActorRef } from 'xstate';
import { NoPlaceError } from '../../errors/durable.ts';
import { StoreError } from '../../errors/stores.ts';
import { DURABLE } from '../../limits.ts';
import type { AttemptGate } from '../machine/attempt-gate.ts';
import type { Ownership } from '../ownership/ownership.ts';
import type { ShardHost, StoreReach } from '../ownership/shard-host.ts';
import { OWNERSHIP_TIMING } from '../ownership/timing.ts';
import { Alarm, atMost, pause } from '../ownership/waits.ts';
import type { ShardClaim } from '../store/entity-store.ts';
import { Alarms } from './alarms.ts';
import { AwakePlaces } from './awake-places.ts';
import { ByShard, idOf } from './by-shard.ts';
import { Entity, type EntityOwner } from './entity.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';
import { InboxPoll } from './inbox-poll.ts';
import type { EntityKind } from './kind.ts';
import { failed, MOVED, type Outcome } from './outcome.ts';
import { ShardGates } from './shard-gates.ts';
import { shardOf } from './shard-of.ts';
import { type ShownState, shownState } from './shown-state.ts';
import { MovedError, type Row, StoredEntity } from './stored-entity.ts';
import { Waking } from './waking.ts';
import { Watchers } from './watchers.ts';

/** Between two looks whether promises of a kind that stops still run. */
const QUIET_MS = 50;
/** Between two removals of rows that the store needs no longer. */
const CLEAN_MS = 60_000;

export interface TableHost extends EntityHost {
  /** Another node serves the shard from now on, or this one. */
  moved(kind: string, shard: number): void;
  reached(reach: StoreReach): void;
  /** See `PollHost.found`. */
  waiting(kinds: readonly string[], packed: readonly string[]): void;
}

export class EntityTable implements ShardHost, EntityOwner {
  readonly poll: InboxPoll;
  readonly #host: TableHost;
  readonly #ownership: () => Ownership;
  readonly #kinds = new Map<string, EntityKind>();
  readonly #entities = new ByShard<Entity>();
  /** Of the kinds with `maxAwake`. */
  readonly #places = new Map<EntityKind, AwakePlaces>();
  readonly watchers: Watchers;
  readonly #gates: ShardGates;
  /** By the name of each kind that this node has served. */
  readonly #sleepers = new Map<string, { readonly waking: Waking; readonly alarms: Alarms }>();
  /** `since`: see `EntityPlace`. */
  readonly #owned = new Map<string, ShardClaim & { readonly since: number }>();
  readonly #cleaning: Alarm;
  #isStopped = false;

  /** `ownership` is made after the table, which is its host. */
  constructor(host: TableHost, ownership: () => Ownership) {
    const { store, clock } = host;
    this.#host = host;
    this.#ownership = ownership;
    this.watchers = new Watchers(clock);
    this.#gates = new ShardGates(clock);
    this.poll = new InboxPoll({
      store,
      clock,
      wakingOf: (kind) => (this.#kinds.has(kind) ? this.#sleepers.get(kind)?.waking : undefined),
      shardsOf: (kind) => this.shardsOf(kind),
      found: host.waiting,
    });
    this.#cleaning = new Alarm(clock, () => void this.#clean());
    this.#cleaning.set(CLEAN_MS);
  }

  serve(kind: EntityKind): void {
    const { name } = kind;
    this.#kinds.set(name, kind);
    this.#gates.start(name);
    // The next cleaning tries again.
    this.#keepHistory(kind).catch(() => {});
    if (!this.#sleepers.has(name)) {
      const { store, clock } = this.#host;
      const waking = new Waking(
        clock,
        (key, hasRows) => this.#wake(name, key, hasRows),
        (key) => this.#entities.get(name, shardOf(key), key),
      );
      this.#sleepers.set(name, { waking, alarms: new Alarms(store, clock, waking) });
    }
    if (Number.isFinite(kind.maxAwake)) {
      const tell = ({ place }: Entity) =>
        this.#host.troubled(`${name}/${place.key}`, new NoPlaceError(kind.maxAwake));
      this.#places.set(kind, new AwakePlaces(kind.maxAwake, this.#host.clock, tell));
    }
    this.#ownership().serve(kind.name, kind.version, kind.handOverMs);
    // No other node has taken these since `withdraw`.
    for (const shard of this.shardsOf(kind.name)) this.kept(kind.name, shard);
  }

  /** The time that a stop of the kind may take; null: of all kinds together. */
  handOverMs(kind: string | null): number {
    const kinds = [...this.#kinds.values()].filter(({ name }) => kind === null || name === kind);
    return Math.max(0, ...kinds.map(({ handOverMs }) => handOverMs));
  }

  kindOf(name: string): EntityKind | undefined {
    return this.#kinds.get(name);
  }

  get kinds(): readonly string[] {
    return [...this.#kinds.keys()];
  }

  /** The kind is stopping on this node, so no attempt of its steps starts here any more. */
  stopAttempts(kind: string): void {
    this.#gates.stop(kind);
  }

  /**
   * Ends the entities of a kind that no other node takes. `patienceMs`: for running promises. The
   * shards stay with this node until another one serves the kind.
   */
  async withdraw(kind: string, patienceMs: number): Promise<void> {
    const { clock } = this.#host;
    const until = clock.now() + patienceMs;
    const isQuiet = () => this.shardsOf(kind).every((shard) => this.isQuiet(kind, shard));
    while (!isQuiet() && clock.now() < until) await pause(clock, QUIET_MS);
    const shards = this.shardsOf(kind);
    this.#kinds.delete(kind);
    await atMost(clock, OWNERSHIP_TIMING.finishMs, this.finish(kind, shards));
    for (const shard of shards) this.#endLeaving(kind, shard);
    for (const each of this.#places.keys()) {
      if (this.#kinds.get(each.name) !== each) this.#places.delete(each);
    }
  }

  shardsOf(name: string): readonly number[] {
    return this.shards.flatMap(({ kind, shard }) => (kind === name ? [shard] : []));
  }

  /** The shards of this node. */
  get shards(): readonly ShardClaim[] {
    return [...this.#owned.values()];
  }

  // ---- requests ---------------------------------------------------------------------------------

  /**
   * The entity, which is made if it sleeps; null unless this node serves it now. The caller has to
   * use it in the same turn, after which it may be gone.
   */
  entity(name: string, key: string): Entity | null {
    const shard = shardOf(key);
    const present = this.#entities.get(name, shard, key);
    if (present && this.#ownership().isMine(name, shard)) return present;
    const place = this.#placeOf(name, key);
    if (place === null) return null;
    const entity = new Entity(place, this.#host, this);
    this.#entities.set(name, shard, key, entity);
    return entity;
  }

  /** Waits while the shard of the entity is being claimed or handed over. */
  async settled(kind: string, key: string): Promise<void> {
    if (this.#kinds.has(kind)) await this.#ownership().settled(kind, shardOf(key));
  }

  /** The inbox has rows for the entity. */
  nudge(kind: string, key: string): void {
    // A node that gets the shard later looks into the inbox by itself.
    if (!this.#ownership().isMine(kind, shardOf(key))) return;
    if (!this.#sleepers.get(kind)?.waking.add(key, true)) this.poll.soon();
  }

  /** See `Entity.sweep`. */
  sweep(): void {
    const now = this.#host.clock.now();
    for (const entity of this.#entities.all()) entity.sweep(now);
  }

  /** The stored state, read after the call. */
  async read(kind: string, key: string): Promise<ShownState | Outcome> {
    try {
      const found = await this.#load(kind, key);
      return found ? shownState(found.record, found.place.kind, this.#host) : MOVED;
    } catch (error) {
      if (!(error instanceof StoreError)) return failed('unreadable', 'no', error);
      if (error.reason === 'closed') return MOVED;
      return error.retryable ? { type: 'moved', cause: error } : failed('store', 'no', error);
    }
  }

  /** The state after the one with that tag; null when there is none within the limit. */
  async next(
    kind: string,
    key: string,
    tag: number | null,
    limitMs: number,
  ): Promise<ShownState | Outcome | null> {
    const watch = this.watchers.watch(kind, shardOf(key), key, limitMs);
    const present = await this.read(kind, key);
    if (present.type === 'state' && present.tag === tag) return watch.next;
    watch.cancel();
    return present;
  }

  /** For people. Null when another node serves the entity, or when there is none. */
  async look(kind: string, key: string): Promise<LookedAt | null> {
    const { record } = (await this.#load(kind, key)) ?? {};
    const row = record?.row;
    if (!row?.body) return null;
    const root = this.#entities.get(kind, shardOf(key), key)?.root ?? null;
    return { ...row, body: row.body, root };
  }

  /** Reads the row beside the entity, which may sleep or write meanwhile. */
  async #load(kind: string, key: string) {
    if (!this.#placeOf(kind, key)) await this.settled(kind, key);
    const place = this.#placeOf(kind, key);
    if (place === null) return null;
    const record = new StoredEntity(place, this.#host, () => {});
    try {
      await record.read();
      return { place, record };
    } catch (error) {
      if (error instanceof MovedError) return null;
      throw error;
    }
  }

  /** Null unless this node serves the entity now. */
  #placeOf(name: string, key: string): EntityPlace | null {
    const kind = this.#kinds.get(name);
    const ownership = this.#ownership();
    const shard = shardOf(key);
    if (kind === undefined || !ownership.isMine(name, shard)) return null;
    const { life } = ownership;
    const owned = this.#owned.get(idOf(name, shard));
    if (life === null || owned === undefined || this.#isStopped) return null;
    return { kind, key, shard, life, epoch: owned.epoch, since: owned.since };
  }

  #wake(kind: string, key: string, hasRows: boolean): Entity | null {
    const entity = this.entity(kind, key);
    entity?.look(hasRows);
    return entity;
  }

  // ---- what entities tell -----------------------------------------------------------------------

  gateOf({ kind, shard }: EntityPlace): AttemptGate {
    return this.#gates.of(kind.name, shard);
  }

  admit(entity: Entity): Promise<void> | null {
    return this.#places.get(entity.place.kind)?.enter(entity) ?? null;
  }

  rested(entity: Entity): boolean {
    const places = this.#places.get(entity.place.kind);
    const waking = this.#sleepers.get(entity.place.kind.name)?.waking;
    const isCrowded = waking?.hasBacklog === true && !entity.wasAsked;
    places?.rested(entity);
    if (entity.isQuiet) waking?.done(entity);
    return isCrowded || places?.areWanted === true;
  }

  gone(entity: Entity, due: number | null): void {
    const { kind, shard, key } = entity.place;
    if (this.#entities.get(kind.name, shard, key) === entity) {
      this.#entities.delete(kind.name, shard, key);
    }
    const { alarms, waking } = this.#sleepers.get(kind.name) ?? {};
    if (due !== null) alarms?.set(kind.name, shard, key, due);
    this.#places.get(kind)?.leave(entity);
    waking?.done(entity);
  }

  changed(place: EntityPlace, record: StoredEntity): void {
    this.watchers.changed(place, record, () => shownState(record, place.kind, this.#host));
  }

  // ---- shards -----------------------------------------------------------------------------------

  gained(kind: string, shard: number, epoch: number): void {
    this.#owned.set(idOf(kind, shard), { kind, shard, epoch, since: this.#host.clock.wallNow() });
    this.#host.moved(kind, shard);
    this.#resume(kind, shard);
  }

  lost(kind: string, shard: number): void {
    this.#owned.delete(idOf(kind, shard));
    this.#sleepers.get(kind)?.alarms.remove(kind, shard);
    for (const entity of this.#entities.take(kind, shard)) entity.drop();
    this.#gates.remove(kind, shard);
    this.watchers.lost(kind, shard);
    this.#host.moved(kind, shard);
  }

  drain(kind: string, shard: number): void {
    this.#gates.of(kind, shard).drain();
  }

  isPinned(kind: string, shard: number): boolean {
    const gate = this.#gates.of(kind, shard);
    return gate.isBusy && !gate.isClosed;
  }

  isQuiet(kind: string, shard: number): boolean {
    if (this.#gates.of(kind, shard).isBusy) return false;
    return this.#entities.of(kind, shard).every((entity) => entity.isQuiet);
  }

  isAwake(kind: string, shard: number): boolean {
    return this.#entities.of(kind, shard).length > 0;
  }

  async finish(kind: string, shards: readonly number[]): Promise<void> {
    for (const shard of shards) {
      this.#sleepers.get(kind)?.alarms.remove(kind, shard);
      this.#gates.of(kind, shard).close();
    }
    const entities = shards.flatMap((shard) => this.#entities.of(kind, shard));
    await Promise.all(entities.map((entity) => entity.leave()));
  }

  kept(kind: string, shard: number): void {
    this.#endLeaving(kind, shard);
    this.#gates.reopen(kind, shard);
    this.#resume(kind, shard);
  }

  /** Drops the entities whose last write has outlasted the time for it. */
  #endLeaving(kind: string, shard: number): void {
    for (const entity of this.#entities.of(kind, shard)) if (entity.isLeaving) entity.drop();
    // The store may have such a write, of which nobody has told the watchers. They read anew.
    this.watchers.lost(kind, shard);
  }

  #resume(kind: string, shard: number): void {
    this.#sleepers.get(kind)?.alarms.add(kind, shard);
    this.poll.gained();
    for (const key of this.#kinds.get(kind)?.keepAwake ?? []) {
      if (shardOf(key) === shard) this.#wake(kind, key, false);
    }
  }

  moved(kind: string, shard: number): void {
    this.#host.moved(kind, shard);
    // The last owner may have died between a write and its nudges.
    this.poll.soon();
  }

  reached(reach: StoreReach): void {
    this.#host.reached(reach);
    if (reach.state === 'reachable') {
      for (const { alarms } of this.#sleepers.values()) alarms.look();
      this.poll.soon();
    } else if (reach.isReplaceable) for (const entity of this.#entities.all()) entity.suspend();
  }

  /** What is in memory may be newer than the store, which decides. */
  rewound(): void {
    this.#host.rewound();
    for (const entity of this.#entities.all()) entity.drop();
    for (const { kind, shard } of this.shards) {
      this.watchers.lost(kind, shard);
      if (this.#ownership().isMine(kind, shard)) this.#resume(kind, shard);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#cleaning.stop();
    this.poll.stop();
    for (const { alarms, waking } of this.#sleepers.values()) {
      alarms.stop();
      waking.stop();
    }
    for (const entity of this.#entities.all()) entity.drop();
    this.watchers.stop();
  }

  /** The store remembers the time, so old steps also leave once the history is turned off. */
  async #keepHistory({ name, keepHistoryMs }: EntityKind): Promise<void> {
    if (keepHistoryMs !== null) await this.#host.store.keepHistory(name, keepHistoryMs);
  }

  async #clean(): Promise<void> {
    const { clock, store } = this.#host;
    try {
      let isFull = this.#owned.size > 0;
      for (const kind of this.#kinds.values()) {
        if (kind.keepHistoryMs !== null) await this.#keepHistory(kind);
      }
      while (isFull && !this.#isStopped) {
        isFull = (await store.clean(clock.wallNow())) >= DURABLE.maxCleaned;
      }
    } catch {
      // What is left over goes with the next call. The watch of the store tells of lasting
      // failures.
    }
    if (!this.#isStopped) this.#cleaning.set(CLEAN_MS);
  }
}

interface LookedAt extends Row {
  readonly body: Uint8Array;
  /** Null while the entity sleeps. */
  readonly root: AnyActorRef | null;
}
