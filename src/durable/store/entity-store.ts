/**
 * The port of a store of entities. The store decides which state of an entity is true. Nodes may be
 * late, paused or wrong about the owner of a shard, and still no acknowledged write is lost.
 */
import type { Clock, ClusterStore, NodeList, OpenOptions, Random } from '../../ports.ts';
import type { FeedSession } from './feed-session.ts';
import type { DeadFilter, DeadTaking, PostedRow, StoreAddress, TakenLetters } from './letters.ts';
import type { FieldChanges, Fields, Searches } from './search.ts';
import type { Survey } from './survey.ts';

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
  /** Any finite number, which comes back exactly: `ownership/ranks.ts` has its meaning. */
  readonly version: number;
  /**
   * The lease time of the life, the same for all its kinds. It needs no column here, and earlier
   * releases skip it. Their own rows lack it.
   */
  readonly leaseMs?: number;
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
  /** A node of format 2 has had the shard, so no node of format 1 gets it any more. */
  readonly isMarked: boolean;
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
  /** So many rows of the entity's inbox are read, too, from the same snapshot as the record. */
  readonly inbox?: number;
}

export interface ReadAnswer {
  /** The shard belongs to the asking life. When false, the node must not answer from its state. */
  readonly isMine: boolean;
  /** See `ShardRow`. */
  readonly isMarked: boolean;
  /** Of the record in the store; null when there is none. */
  readonly tag: Tag | null;
  /** Null when `tag` equals `was`, and when the entity does not exist or was forgotten. */
  readonly body: Uint8Array | null;
  /** Null when `tag` equals `was`, and when the store has no row. */
  readonly columns: (RecordColumns & { readonly due: number | null }) | null;
  /** The answers found, in no order. `until` may have passed. */
  readonly once: readonly StoredAnswer[];
  /**
   * The first rows by their ids, parked or not, whatever their shard. Rows are left out from the
   * first one on that would take their bytes beyond `DURABLE.maxInboxBytes`, but never all rows.
   */
  readonly inbox: readonly InboxRow[];
  /** Rows were left out, or may have been. */
  readonly hasMore: boolean;
}

/** A message for an entity, as its sender's write inserts it. */
export interface SentRow extends ShardName {
  readonly key: string;
  /** The receiver skips the row when it has an answer with this id. */
  readonly once: string | null;
  readonly body: Uint8Array;
}

/** A row has a `body` from a node, or an `event` from plain SQL. */
export interface InboxRow {
  /** Grows with each row, and is never used again. Commits may overtake each other. */
  readonly id: number;
  /** Wall time in ms, by the clock of the store. */
  readonly at: number;
  readonly once: string | null;
  readonly body: Uint8Array | null;
  /** JSON, as a text. */
  readonly event: string | null;
}

export interface RefusedRow {
  /** Of the row in the inbox. */
  readonly id: number;
  /** Wall time in ms. */
  readonly at: number;
  readonly reason: string;
  /** For people. The store replaces what it cannot hold, and may cut a long text. */
  readonly error: string;
}

export interface DeadRow extends RefusedRow, Pick<InboxRow, 'body' | 'event'> {
  readonly key: string;
}

/** The answer to an event that runs once. */
export interface StoredAnswer {
  readonly id: string;
  /** A hash of the event, to refuse another event with the same id. */
  readonly print: string;
  /** Empty after the entity was erased. */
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

export type EntityStatus = 'active' | 'done' | 'halted' | 'unreadable';

/** A record of format 1 has null in the further columns, and 0 `attempts`. */
export interface RecordColumns extends EntityColumns {
  readonly status: EntityStatus | null;
  /** Tells the entity from earlier ones with its key: a whole number of 48 bits. */
  readonly born: number | null;
  /** Grows within one `born`. */
  readonly revision: number | null;
  /**
   * Processes that have begun the unfinished work of the entity, and have not got on with it.
   * Negative while that work waits for a retry.
   */
  readonly attempts: number;
  /** What chartmesh_field has of the entity. Missing for a kind without an index. */
  readonly fields?: Fields | undefined;
  /** The feeds that have begun for the entity, with `/` between them. Missing without one. */
  readonly feeds?: string | undefined;
}

/** One step of an entity. */
export interface HistoryRow {
  readonly seq: number;
  /** Wall time in whole ms. It never falls within an entity. */
  readonly at: number;
  readonly body: Uint8Array;
}

export interface HistoryQuery {
  readonly kind: string;
  readonly key: string;
  /** Only rows with a greater `seq`. */
  readonly after: number;
  /** Only rows from this wall time on. */
  readonly since: number;
  readonly limit: number;
  /** Rows are left out from the first one that goes beyond these bytes, but never all rows. */
  readonly maxBytes: number;
}

/** All parts are stored together with the record, or not at all. */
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
  readonly columns: RecordColumns;
  /** An answer replaces one with the same id. It gets the `born` of `erases`, else of `columns`. */
  readonly once: readonly StoredAnswer[];
  /** New rows of the inbox, whose ids grow in this order. */
  readonly sent?: readonly SentRow[];
  /** New rows of the history, with the `born` of `columns`. Each replaces one with its `seq`. */
  readonly history?: readonly HistoryRow[];
  /** The ids of rows that leave the inbox. */
  readonly ran?: readonly number[];
  /** Rows that move from the inbox to the dead letters, with the `born` of `columns`, or 0. */
  readonly refused?: readonly RefusedRow[];
  /**
   * The ids of `once`, with their `=`, whose events have run. The dead letters of the key with one
   * of them are removed, since they would outlast its answer. Those of `refused` stay.
   */
  readonly ranOnce?: readonly string[] | undefined;
  /**
   * The `born` of an entity that is erased. The dead letters and history of its key are removed,
   * and the answers emptied, also those of earlier lives. The ids of the answers stay. The write
   * itself removes all letters, since a later one could not be told from them, and does
   * `DURABLE.maxCleaned` steps and answers. `clean` does the rest. It spares the answers with
   * another `born`, and the steps of a new entity with that key. The rows of `once` in the same
   * request are stored as they are.
   */
  readonly erases?: number;
  /** How `columns.fields` differs from that of the replaced record. */
  readonly index?: FieldChanges | undefined;
  /** Adds the `ShapeNote` of the record and the life, and removes those of its gone writers. */
  readonly notesShape?: boolean | undefined;
}

export interface DueEntity extends ShardName {
  readonly key: string;
  readonly due: number;
  readonly isUnreadable: boolean;
}

/** The inbox has rows for the kind, or a batch for it is on its way to another store. */
export interface WaitingKind {
  readonly kind: string;
  readonly isParked: boolean;
  /** A batch is on its way. */
  readonly isPacked?: true;
}

/** `shard` is -1 for rows whose writer did not know it. */
export interface InboxPlace {
  readonly shard: number;
  readonly key: string;
}

export interface WaitingQuery extends WaitingKind {
  /** Rows with the shard -1 are found, too. */
  readonly shards: readonly number[];
  /** `next` of the page before. */
  readonly after: InboxPlace | null;
  /** Steps along the index: one for each key, and one for each shard of another node. */
  readonly limit: number;
}

export interface WaitingPage {
  /** `status`: of the receiver; null without one. A halted record of format 1 gives `halted`. */
  readonly keys: readonly (InboxPlace & { readonly status: EntityStatus | null })[];
  /** Null on the last page. */
  readonly next: InboxPlace | null;
}

/** Messages for a kind in another store. */
export interface RelayBatch {
  /** Greater than that of each earlier batch for the kind. */
  readonly number: number;
  /**
   * Names the database or file that has packed the batch. A copy of a store has the same id and
   * counts its batches by itself, so the receiver compares numbers only within one origin. The
   * origin is stored with the batch: a batch that moves with its store still arrives once.
   */
  readonly origin?: string;
  /** For each key in their order. */
  readonly rows: readonly (InboxPlace & Pick<InboxRow, 'once' | 'body' | 'event'>)[];
}

export interface EntityQuery {
  readonly kind: string;
  /** Only entities in these states. */
  readonly states?: readonly string[];
  /** Only entities in other states than these. */
  readonly except?: readonly string[];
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

export interface ScannedRecord extends Pick<RecordColumns, 'fields'> {
  readonly key: string;
  readonly body: Uint8Array;
}

export interface SimulationHooks {
  /** For work on the store that belongs to no node. */
  readonly clock: Clock;
  readonly random: Random;
  /**
   * When the next delay of the entity ends, or null. The `due` of an entity with running code does
   * not say that, and time must not be skipped beyond it.
   */
  planned(entity: string, at: number | null): void;
}

export interface EntityStore extends ClusterStore {
  /** Only in simulations. Entities then look for mistakes that would take too long in a service. */
  readonly simulation?: SimulationHooks;
  /**
   * Opens the part of a cluster. Creates missing tables.
   *
   * @throws StoreError, StoreSetupError, MissingPackageError
   */
  open(cluster: string, clock: Clock, options?: OpenOptions): Promise<StoreSession>;
  /** As the last `open` has found it; null before. It is missing where `records` is. */
  addressOf?(cluster: string): StoreAddress | null;
  /**
   * All records of a kind in pages, by the UTF-8 bytes of their keys. It creates, upgrades and
   * writes nothing, and reads tables of each format. An entity that exists all the while comes
   * exactly once. A page has at most `DURABLE.scanRecords`, and ends once it has `scanBytes`.
   * It is missing where a program has wrapped the `open` of a store.
   *
   * @throws StoreError, StoreSetupError, MissingPackageError
   */
  records?(cluster: string, kind: string, clock: Clock): AsyncIterable<readonly ScannedRecord[]>;
  /**
   * The names of the clusters that have records of a kind. Like `records`, this method only
   * reads, and is missing in a store that wraps only `open`.
   *
   * @throws StoreError, StoreSetupError, MissingPackageError
   */
  clustersWith?(kind: string, clock: Clock): Promise<readonly string[]>;
}

/**
 * The access of a node to the entities of a cluster. Every method rejects with `StoreError`. Its
 * `outcome` is `undone` when the store has changed nothing, and `unknown` when no reply came.
 * Methods that take texts reject with `UnstorableTextError` before they send anything.
 */
export interface StoreSession extends NodeList, Survey, FeedSession, Searches {
  /** Tells stores apart: equal for all sessions on the same tables. */
  readonly id: string;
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
  /** Takes and marks free shards with unchanged epochs. Returns them with their new epochs. */
  claim(life: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]>;
  /**
   * The owner hands shards over to a living life, and marks them. Returns the shards given, with
   * their new epochs.
   */
  give(to: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]>;
  /** Marks the shards of the life that a node of format 1 has given to it. */
  mark(life: Life): Promise<void>;
  /**
   * Loads a record, or confirms that the caller holds the newest state. The statement leaves after
   * the call. Requests of the same time share a statement, and each fails alone.
   */
  read(request: ReadRequest): Promise<ReadAnswer>;
  /**
   * Replaces the record if its tag is still `was` and the shard belongs to the life. False when
   * nothing was written. Requests of the same time share a statement, and each fails alone. At most
   * one write of a key may be under way. Its time limit grows with its bytes and rows.
   */
  write(request: WriteRequest): Promise<boolean>;
  /**
   * Entities of these shards whose due time lies before the given wall time, ordered by due time,
   * kind and key. `after`: the last one of the page before.
   */
  due(
    shards: readonly ShardName[],
    before: number,
    limit: number,
    after?: DueEntity,
  ): Promise<readonly DueEntity[]>;
  /** Takes a step along an index for each result, and nearly no time with an empty inbox. */
  waitingKinds(): Promise<readonly WaitingKind[]>;
  /** The keys with rows in the inbox, by shard and key. */
  waiting(query: WaitingQuery): Promise<WaitingPage>;
  /** Parks at most `DURABLE.maxCleaned` rows of these keys, and returns their number. */
  park(kind: string, places: readonly InboxPlace[]): Promise<number>;
  /**
   * In the sending store: the batch that is on its way to the kind; null without messages. If the
   * present batch is empty or has the number `arrived`, the next rows of the inbox move into a new
   * one first: at most `DURABLE.maxBatch`, within `DURABLE.maxInboxBytes` but for the first. Its
   * number is at least `now`, so that numbers also grow after a restore. Any node may repeat this.
   *
   * Batches take their rows by key, as no index has a kind by age. So that no key waits for ever,
   * they go in rounds: a round takes the rows that were there at its start, and no later ones.
   */
  pack(kind: string, arrived: number | null, now: number): Promise<RelayBatch | null>;
  /**
   * In the receiving store: inserts the rows into the inbox, unless a batch with this number or a
   * greater one has come from that source. Any node may repeat this.
   */
  unpack(kind: string, source: string, batch: RelayBatch): Promise<void>;
  /** The history of the entity that has the key now, by `seq`. Empty without such an entity. */
  history(query: HistoryQuery): Promise<readonly HistoryRow[]>;
  /** From now on `clean` removes the older history of the kind, whether a node serves it or not. */
  keepHistory(kind: string, keepMs: number): Promise<void>;
  /** Inserts the row into the inbox, unless a call with its `callId` has done so. */
  post(row: PostedRow): Promise<void>;
  /**
   * The refused messages of a kind, the newest first: within `DURABLE.maxInboxBytes` but for the
   * first, so only an empty page is the last one.
   */
  deadLetters(kind: string, limit: number, filter?: DeadFilter): Promise<readonly DeadRow[]>;
  /** Removes the oldest of these letters: at most `DURABLE.maxCleaned`, within the same bytes. */
  takeDead(taking: DeadTaking): Promise<TakenLetters>;
  /**
   * The entities of a kind, the longest in their state first. This adapter to `find` exists for
   * released programs; chartmesh itself does not call it.
   */
  list(query: EntityQuery): Promise<readonly EntityRow[]>;
  /** The stored states of a kind. May include states without an entity. */
  states(kind: string): Promise<readonly string[]>;
  /** For people: reads an index as a whole, so callers should keep the answer for a while. */
  count(kind: string): Promise<KindTotals>;
  /**
   * Removes entities forgotten more than an hour before `now`, answers whose `until` is as old,
   * dead letters older than `DURABLE.keepDeadMs`, old history, and what `erases` has left: at most
   * `DURABLE.maxCleaned` rows of each. Returns the number of changed rows. Some node should call
   * this every minute, and again while it returns `DURABLE.maxCleaned` or more.
   */
  clean(now: number): Promise<number>;
}
