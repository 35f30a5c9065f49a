/**
 * The port of a store of entities. The store decides which state of an entity is true. Nodes may be
 * late, paused or wrong about the owner of a shard, and still no acknowledged write is lost.
 */
import type { Clock, Random } from '../../ports.ts';

/** Names one life of a node: a random whole number of 53 bits, never 0. */
export type Life = number;

/** Names one write: a whole number of 53 bits, never 0. A writer counts on from a random one. */
export type Tag = number;

/** A new `Life` or `Tag`. */
export function randomId(random: Random): number {
  const bytes = random.bytes(7);
  // 5 bits of the first byte and 8 of each other.
  let id = (bytes[0] ?? 0) % 32;
  for (let at = 1; at < 7; at += 1) id = id * 256 + (bytes[at] ?? 0);
  return id || 1;
}

/** A kind of entity, and the version with which a life serves its shards. */
export interface Served {
  readonly kind: string;
  /** Of the machine. */
  readonly version: number;
}

export interface LifeRow {
  readonly life: Life;
  /** The id of the node. */
  readonly name: string;
  /** Counts the renewals. A life whose beat stands still can be ended. */
  readonly beat: number;
  readonly serves: readonly Served[];
}

export interface Renewal {
  /** False when the life was ended: its node must drop all state and join as a new life. */
  readonly isMine: boolean;
  /** All lives of the cluster that have not ended. The renewed life may have its old beat. */
  readonly lives: readonly LifeRow[];
}

export interface ShardName {
  readonly kind: string;
  readonly shard: number;
}

/** A shard and its epoch, which counts the owners of the shard. */
export interface ShardClaim extends ShardName {
  readonly epoch: number;
}

export interface ShardRow extends ShardClaim {
  /** The latest owner; null when the shard never had one. */
  readonly life: Life | null;
  /** The shard has no owner, or its owner has ended. */
  readonly isFree: boolean;
}

/** Names an entity, its shard, and the life that sends the request. */
export interface EntityName extends ShardName {
  readonly key: string;
  readonly life: Life;
}

export interface ReadRequest extends EntityName {
  /** The tag of the caller's state; null to load. */
  readonly was: Tag | null;
  /** Ids of `once`: the stored answers to these events are read, too. */
  readonly once?: readonly string[];
}

export interface ReadAnswer {
  /** The shard belongs to the asking life. When false, the node must not answer from its state. */
  readonly isMine: boolean;
  /** Of the record in the store; null when there is none. */
  readonly tag: Tag | null;
  /** Null when `tag` equals `was`, and when the entity does not exist or was forgotten. */
  readonly body: Uint8Array | null;
  /** The answers found, in no order. `until` may have passed. */
  readonly once: readonly StoredAnswer[];
}

/** The answer to an event that runs once. */
export interface StoredAnswer {
  readonly id: string;
  /** A hash of the event, to refuse another event with the same id. */
  readonly print: string;
  readonly answer: Uint8Array;
  /** Wall time in ms. `clean` removes the answer an hour later. */
  readonly until: number;
}

/** Columns for people, in the tables and in `list`. */
export interface EntityColumns {
  readonly state: string;
  /** Wall time in ms at which the entity came into this state, or was forgotten. */
  readonly since: number;
  /** Of the machine that wrote the record. */
  readonly version: number;
  /** Why the entity has halted, or null. */
  readonly halted: string | null;
}

export interface WriteRequest extends EntityName {
  /** The replaced tag; null when the store has no record of the entity. */
  readonly was: Tag | null;
  readonly tag: Tag;
  /**
   * Null forgets the entity. Its row stays for an hour, so that no late write revives the entity.
   */
  readonly body: Uint8Array | null;
  /** Wall time in ms at which the entity has to run, or null. */
  readonly due: number | null;
  readonly columns: EntityColumns;
  /** Stored together with the record, or not at all. An answer replaces one with the same id. */
  readonly once: readonly StoredAnswer[];
}

export interface DueEntity extends ShardName {
  readonly key: string;
  readonly due: number;
}

export interface EntityQuery {
  readonly kind: string;
  /** Only entities in these states. With `states` an index leads to each row. */
  readonly states?: readonly string[];
  /** Wall time in ms: only entities with an earlier start of their state. */
  readonly before?: number;
  /** Only keys with this text. */
  readonly text?: string;
  readonly isHalted?: boolean;
  /** The last row of the page before. */
  readonly after?: Pick<EntityRow, 'since' | 'key'>;
  readonly limit: number;
}

/** The entities of a kind in one state, asleep or awake. */
export interface StateTotal {
  readonly state: string;
  readonly count: number;
  /** Wall time in ms at which the oldest came into the state. */
  readonly since: number;
}

export interface KindTotals {
  readonly states: readonly StateTotal[];
  readonly halted: number;
}

export interface EntityRow extends EntityColumns {
  readonly key: string;
  readonly due: number | null;
}

export interface EntityStore {
  /** For messages: `postgres`, `sqlite` or `memory`. */
  readonly name: string;
  /**
   * Opens the part of a cluster. Creates missing tables.
   *
   * @throws StoreError, StoreSetupError, MissingPackageError
   */
  open(cluster: string, clock: Clock): Promise<StoreSession>;
}

/**
 * The access of a node to the entities of a cluster. Every method rejects with `StoreError`. Its
 * `outcome` is `undone` when the store has changed nothing, and `unknown` when no reply came.
 * Methods that take texts reject with `UnstorableTextError` before they send anything.
 */
export interface StoreSession {
  /**
   * Adds the life, and the missing shards of each kind. A living life may join again to serve more
   * kinds, or because the outcome of the first call is unknown. An ended life stays ended. Removes
   * ended lives without shards.
   */
  join(life: Life, name: string, serves: readonly Served[], shards: number): Promise<void>;
  /** Raises the beat of the life, every second, and returns the living lives. */
  renew(life: Life): Promise<Renewal>;
  /**
   * Ends the life if its beat still equals `beat`. A node ends its own life with null, whatever the
   * beat. True when the life is over, and false when its beat has changed.
   */
  end(life: Life, beat: number | null): Promise<boolean>;
  shards(): Promise<readonly ShardRow[]>;
  /** Takes free shards with unchanged epochs. Returns the shards taken, with their new epochs. */
  claim(life: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]>;
  /**
   * The owner hands shards over to a living life. Returns the shards given, with their new epochs.
   */
  give(to: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]>;
  /**
   * Loads a record, or confirms that the caller holds the newest state. The statement leaves after
   * the call. Requests of the same time share a statement, and each fails alone.
   */
  read(request: ReadRequest): Promise<ReadAnswer>;
  /**
   * Replaces the record if its tag is still `was` and the shard belongs to the life. False when
   * nothing was written. Requests of the same time share a statement, and each fails alone. At most
   * one write of a key may be under way.
   */
  write(request: WriteRequest): Promise<boolean>;
  /**
   * Entities of these shards whose due time lies before the given wall time, the earliest first.
   */
  due(shards: readonly ShardName[], before: number, limit: number): Promise<readonly DueEntity[]>;
  /**
   * For people: the entities of a kind, the longest in their state first. Between equal times the
   * UTF-8 bytes of the keys decide.
   */
  list(query: EntityQuery): Promise<readonly EntityRow[]>;
  /** The states for `list`. May include states without an entity. */
  states(kind: string): Promise<readonly string[]>;
  /** For people: reads an index as a whole, so callers should keep the answer for a while. */
  count(kind: string): Promise<KindTotals>;
  /**
   * Removes entities forgotten more than an hour before `now`, and answers whose `until` is as old:
   * at most 1,000 of each. Returns the number of removed rows. Some node should call this every
   * minute.
   */
  clean(now: number): Promise<number>;
  /** Waits for the statements under way. Later calls reject. */
  close(): Promise<void>;
}
