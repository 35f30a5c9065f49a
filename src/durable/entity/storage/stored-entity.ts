/**
 * This node's copy of one entity's row, and all reads and writes of that row. Each write is a
 * compare-and-swap on the row's tag, so a node with an outdated copy changes nothing.
 */

import { StoreError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { pause } from '../../../support/timers.ts';
import type { Receipt } from '../../executor/asks.ts';
import type { Written } from '../../executor/written.ts';
import { deferredQueueOf } from '../../record/deferred-queue.ts';
import { AT_ONCE } from '../../record/due-times.ts';
import type { Envelope } from '../../record/envelope.ts';
import type { HaltedCall } from '../../record/halted-calls.ts';
import type { Outgoing } from '../../record/message.ts';
import { type StoredNote, withNotes } from '../../record/notes.ts';
import { isOnce, isPersistent, REOPENING, typeOfId } from '../../record/request-id.ts';
import { ITEM_PRINT } from '../../store/backlogs.ts';
import {
  type HistoryRow,
  type InboxRowId,
  type ReadResult,
  type RecordColumns,
  type RefusedRow,
  randomId,
  type StoredReceipt,
  type Tag,
  type WriteRequest,
} from '../../store/entity-store.ts';
import { backoffMs } from '../../support/backoff.ts';
import type { EntityAssignment, EntityHost } from '../host/entity-host.ts';
import { deadlineOf, expiryNow } from '../host/expiry.ts';
import { fieldsFrom, indexChanges, leasesWithSignature } from '../kind/indexed-fields.ts';
import { withKeptAwake } from '../kind/kept-awake.ts';
import { shardOf } from '../kind/shard-of.ts';
import type { RefusedCall } from '../requests/refusal-cache.ts';
import { type Kept, nextRow, type Row } from './next-row.ts';
import type { TransitionRows } from './transition-rows.ts';

/**
 * Thrown when this node's view of an entity is stale: the store has a different record, or an inbox
 * row that this node has read is gone.
 */
export class OutdatedError extends Error {}
/** Thrown when another node serves the entity, or is about to. */
export class MovedError extends Error {}

/** The other changes that a write commits atomically with the entity's row. */
export interface Parts {
  readonly receipts: readonly Receipt[];
  readonly messages: readonly Outgoing[];
  readonly consumed?: readonly InboxRowId[] | undefined;
  /** Set if `consumed`, `ran` and `refused` are in the queue of deferred events of this type. */
  readonly queue?: string | undefined;
  readonly ran?: readonly number[] | undefined;
  readonly refused?: readonly RefusedRow[] | undefined;
  readonly ranOnce?: readonly string[] | undefined;
  /**
   * The generation (one lifetime of the entity) whose data the write deletes. If the write also
   * stores a record, that record begins a new generation.
   */
  readonly erases?: number | undefined;
  readonly erasesHistory?: boolean | undefined;
  readonly history?: readonly HistoryRow[] | undefined;
  /** The halts and commands to add to the history, if the kind has one. */
  readonly notes?: readonly StoredNote[] | undefined;
  /**
   * Used only by `rewrite`, to replace the field `haltedCalls` in the envelope (the metadata) of a
   * halted entity's record.
   */
  readonly haltedCalls?: readonly HaltedCall[] | undefined;
  readonly haltError?: Envelope['haltError'];
  readonly outputs?: Envelope['outputs'];
  readonly haltTrace?: Envelope['haltTrace'];
  /**
   * The hash of the input of `create`. It is stored with the record, so that a repeated `create`
   * with the same input is recognised. Only the write that creates the entity sets it.
   */
  readonly inputHash?: string | null;
  /**
   * The calls that the entity has refused in this batch of events. The write stores a receipt for
   * each, so that a retry of the call is refused too. It also stores receipts for earlier refusals
   * that so far exist only in memory (see `refusal-cache.ts`).
   */
  readonly refusedCalls?: readonly RefusedCall[];
}

export const NO_PARTS: Parts = { receipts: [], messages: [] };

export type RowHost = Pick<
  EntityHost,
  | 'store'
  | 'simulation'
  | 'clock'
  | 'random'
  | 'form'
  | 'envelopes'
  | 'refusals'
  | 'retentions'
  | 'posted'
  | 'refused'
  | 'rewound'
  | 'troubled'
>;

export class StoredEntity {
  /** The entity, as `kind/key`. */
  readonly id: string;
  /** The compare-and-swap tag. Null if the store has no row, or before the first read. */
  tag: Tag | null = null;
  row: Row | null = null;
  /**
   * When the entity was deleted, in milliseconds since 1970. It comes from the last tombstone row
   * (the row that a deletion leaves) that this node saw. Null if it saw none.
   */
  removedAt: number | null = null;
  /** True while it is unknown whether the last write has reached the store. */
  isInDoubt = false;
  /** The most recent error of the store for this entity. A successful write clears it. */
  failure: unknown;
  /**
   * Set when the entity is unloaded. Reads and writes then throw `MovedError`, including those in
   * progress.
   */
  isClosed = false;
  /**
   * If true, a failed read or write is retried with backoff instead of throwing. This is set while
   * an attempt of a `step()` is running, and until its outcome is stored. An error during that time
   * would make the entity discard its machine, and so run the step twice. Retrying a write is safe,
   * because it is a compare-and-swap.
   */
  retriesFailures = false;
  /** True while a failed statement is being retried. */
  isRetrying = false;
  readonly #assignment: EntityAssignment;
  readonly #host: RowHost;
  readonly #changed: (record: StoredEntity) => void;
  /**
   * The compare-and-swap tag of the last write that was sent, whether or not it was stored. The
   * first tag is random. Later tags count up from it, because generating random ones is slow.
   */
  #sentTag: Tag | null = null;
  #envelope: Envelope | null = null;
  /**
   * The receipts (stored replies) that the last read looked up, by request id, updated by later
   * writes. A null value means that the store has no receipt for that id.
   */
  #answers: Map<string, StoredReceipt | null> | null = null;

  /**
   * `changed` is called whenever `row` changes: after a write, or after a read that finds a
   * different row in the store. The initial read does not call it.
   */
  constructor(
    assignment: EntityAssignment,
    host: RowHost,
    changed: (record: StoredEntity) => void,
  ) {
    this.id = `${assignment.kind.name}/${assignment.key}`;
    this.#assignment = assignment;
    this.#host = host;
    this.#changed = changed;
  }

  get exists(): boolean {
    return (this.row?.body ?? null) !== null;
  }

  /**
   * The decoded metadata of the stored record. Null for an entity that does not exist.
   *
   * @throws UnreadableRecordError
   */
  get envelope(): Envelope | null {
    const body = this.row?.body;
    this.#envelope ??= body ? this.#host.envelopes.read(body) : null;
    return this.#envelope;
  }

  /**
   * Like `envelope`, but returns null instead of throwing if the record cannot be decoded. The
   * error is not lost: it occurs again, and is reported, when the machine is restored.
   */
  get readableEnvelope(): Envelope | null {
    try {
      return this.envelope;
    } catch {
      return null;
    }
  }

  /** True if the entity is missing or has finished, so that a creation could start a new one. */
  get mayBeCreated(): boolean {
    return !this.exists || this.row?.columns.status === 'done';
  }

  /** True if the row is marked as halted or as unreadable. */
  get isStopped(): boolean {
    return (this.row?.columns.halted ?? null) !== null;
  }

  /**
   * How many processes have started the entity's unfinished work without making progress.
   * Crash-loop detection uses this count (see `RecordColumns.attempts`). It is 0 without a row.
   */
  get attempts(): number {
    return this.row?.columns.attempts ?? 0;
  }

  /**
   * The error message of a halted entity, which does not run until it gets a `retry`; otherwise
   * null. An entity whose record is marked as unreadable does not count as halted: it needs no
   * `retry`, because each load tries to read its record again.
   */
  get halted(): string | null {
    const { halted = null, status } = this.row?.columns ?? {};
    return status === 'unreadable' ? null : halted;
  }

  /** The stored receipt of a request. Null if there is none; undefined if it was not looked up. */
  receiptOf(id: string): StoredReceipt | null | undefined {
    return this.#answers?.get(storedId(id));
  }

  /** Like `receiptOf`, but null if the receipt of an idempotency key has expired. */
  answerTo(id: string): StoredReceipt | null | undefined {
    const answer = this.#answers?.get(storedId(id));
    const isOver = answer && isOnce(id) && answer.until <= expiryNow(this.#host);
    return isOver ? null : answer;
  }

  /**
   * Reads the row, the receipts with these ids, and up to `inbox` rows of the inbox.
   *
   * @throws MovedError, StoreError
   */
  async read(ids: readonly string[] = [], inbox = 0): Promise<ReadResult> {
    const once = ids.map(storedId);
    const found = await this.#retried(() => this.#read(once, inbox));
    this.#answers = once.length === 0 ? null : new Map(once.map((id) => [id, null]));
    for (const answer of found.once) this.#answers?.set(answer.id, answer);
    const { tag, body, columns } = found;
    if (tag === this.tag) return found;
    if (this.exists && isBefore(columns, this.row?.columns)) this.#host.rewound();
    const wasKnown = this.tag !== null || this.isInDoubt;
    this.#adopt(tag, columns && { body, due: columns.due, columns });
    if (wasKnown) this.#changed(this);
    return found;
  }

  /**
   * Confirms with the store that the row is still the one that this node knows.
   *
   * @throws OutdatedError if it is not
   */
  async confirm(): Promise<void> {
    const { tag } = await this.#retried(() => this.#read());
    if (tag !== this.tag) throw new OutdatedError();
  }

  /**
   * Reads up to `limit` rows of the inbox, and leaves this node's copy of the record as it is.
   *
   * @throws OutdatedError if the store has another record
   */
  async readInbox(limit: number): Promise<Pick<ReadResult, 'inbox' | 'hasMore'>> {
    const found = await this.#retried(() => this.#read([], limit));
    if (found.tag !== this.tag) throw new OutdatedError();
    return found;
  }

  /**
   * Reads the first rows of the queue of the deferred events with this type. The read does not
   * check the record. A write that removes the rows does, since only writes change a queue.
   *
   * @throws MovedError, StoreError
   */
  readDeferred(type: string, inbox: number): Promise<Pick<ReadResult, 'inbox' | 'hasMore'>> {
    const { kind, key, shard, leaseId: life } = this.#assignment;
    const request = { kind: deferredQueueOf(kind.name, type), key, shard, life, was: null, inbox };
    return this.#retried(() => {
      if (this.isClosed) throw new MovedError();
      return this.#host.store.read(request);
    });
  }

  /**
   * Writes the machine's new record (`written`) to the entity's row, together with the columns that
   * are derived from it, such as `state`, `status` and the values of the indexes.
   */
  async save(written: Written, generation: string, attempts: number, parts: Parts, kept?: Kept) {
    const { kind, leaseId: writer } = this.#assignment;
    const { due, nextDelay, snapshot } = written;
    this.#host.simulation?.planned(this.id, due === nextDelay ? null : nextDelay);
    const before = parts.erases === undefined ? this.envelope : null;
    const columns = this.row?.columns;
    const { row, envelope, transitions } = nextRow(this.#assignment, this.#host.envelopes, {
      written,
      before,
      columns,
      generation,
      attempts,
      kept,
      now: this.#host.clock.wallNow(),
      expiryOf: (end) => deadlineOf(kind, this.#host, end),
      inputHash: parts.inputHash ?? null,
      notes: this.#notesWith(parts),
      fields: this.#fieldsFrom(snapshot.context, before ? columns?.fields : undefined),
    });
    const noted = leasesWithSignature(this.#host.store, kind);
    await this.#write(row, parts, envelope, !noted.has(writer), transitions);
    noted.add(writer);
  }

  /**
   * Computes the values of the kind's indexes and sorts. An index or sort whose function fails gets
   * the value null. To report a lasting failure only once, nothing is reported if the previous
   * value (in `old`) was null too.
   */
  #fieldsFrom(context: unknown, old: RecordColumns['fields']): RecordColumns['fields'] {
    const { kind, key } = this.#assignment;
    const fields = fieldsFrom(kind, context, (error, field) => {
      if (old?.[field] !== null) this.#host.troubled(this.id, error);
    });
    return withKeptAwake(kind, key, old, fields);
  }

  /**
   * Rewrites the row without changing the machine's stored state. Use it to update `columns`, or to
   * commit `parts`, such as stored replies and deletions from the inbox. `isNeverDue` also clears
   * the entity's wake-up time (`due`).
   */
  async rewrite(
    columns: Partial<RecordColumns>,
    parts = NO_PARTS,
    isNeverDue = false,
  ): Promise<void> {
    const row = this.#sameRow();
    const notes = this.#notesWith(parts);
    const { haltedCalls, haltError, outputs, haltTrace } = parts;
    const fields = (notes || haltedCalls || haltError || outputs || haltTrace) && {
      ...(notes && { notes }),
      ...(haltedCalls && { haltedCalls }),
      ...(haltError && { haltError }),
      ...(outputs && { outputs }),
      ...(haltTrace && { haltTrace }),
    };
    const body = fields && row.body ? this.#host.envelopes.withFields(row.body, fields) : row.body;
    // An unreadable entity counts as due, so that each new owner of its shard tries to load it. The
    // envelope keeps the real time.
    const due = columns.status === 'unreadable' ? Math.min(row.due ?? AT_ONCE, AT_ONCE) : row.due;
    const rewritten = {
      body,
      due: isNeverDue ? null : due,
      columns: { ...row.columns, ...columns },
    };
    await this.#write(rewritten, parts, fields ? null : this.#envelope);
  }

  /**
   * Appends the new notes (the history's records of halts and commands) to the stored ones. Returns
   * undefined if there are no new notes, or if the kind keeps no history.
   */
  #notesWith({ notes }: Parts): readonly StoredNote[] | undefined {
    if (!notes?.length || this.#assignment.kind.keepHistoryMs === null) return undefined;
    const envelope = this.readableEnvelope;
    return envelope ? withNotes(envelope.notes, notes) : undefined;
  }

  /**
   * Deletes the entity. An empty row (a tombstone) stays for a while, so that a write that was
   * delayed on its way cannot bring the entity back.
   */
  async remove(parts: Parts): Promise<void> {
    await this.#write(this.#emptyRow(), parts, null);
  }

  #sameRow(): Row {
    return this.row?.body ? this.row : this.#emptyRow(this.attempts);
  }

  #emptyRow(attempts = 0): Row {
    const { version } = this.#assignment.kind;
    const since = this.#host.clock.wallNow();
    const none = { halted: null, status: null, born: null, revision: null };
    return {
      body: null,
      due: null,
      columns: { state: 'forgotten', since, version, attempts, ...none },
    };
  }

  /**
   * Writes the row, and resolves once it is stored. After an error, check `isInDoubt`: if it is
   * false, nothing was stored; if it is true, the outcome is unknown.
   *
   * @throws MovedError, OutdatedError, StoreError, UnstorableTextError
   */
  #write(
    row: Row,
    parts: Parts,
    envelope: Envelope | null,
    notesShape = false,
    transitions: TransitionRows | null = null,
  ): Promise<void> {
    return this.#retried(() => this.#writeOnce(row, parts, envelope, notesShape, transitions));
  }

  #retried<T>(statement: () => Promise<T>): Promise<T> {
    return this.retriesFailures ? this.#untilDone(statement) : statement();
  }

  /**
   * Runs the statement, and retries it with backoff for as long as its error is worth retrying.
   * Closing the entity, as when its shard has moved, ends the retries with `MovedError`.
   */
  async #untilDone<T>(statement: () => Promise<T>): Promise<T> {
    try {
      for (let failures = 0; ; failures += 1) {
        try {
          return await statement();
        } catch (error) {
          if (!this.#isWorthRetrying(error) || this.isInDoubt) throw error;
          this.failure = error;
          this.isRetrying = true;
        }
        await pause(this.#host.clock, backoffMs(failures));
      }
    } finally {
      this.isRetrying = false;
    }
  }

  /**
   * Whether to retry a statement after this error. A transient (`retryable`) error is always
   * retried. While `retriesFailures` is set, so is an error that an operator can fix, such as a
   * missing permission. A statement with a value that the store refuses is never retried.
   */
  #isWorthRetrying(error: unknown): boolean {
    if (!(error instanceof StoreError)) return false;
    const isFinal = error.reason === 'refused' || error.reason === 'closed';
    return error.retryable || (this.retriesFailures && !isFinal);
  }

  async #writeOnce(
    row: Row,
    parts: Parts,
    envelope: Envelope | null,
    notesShape: boolean,
    transitions: TransitionRows | null,
  ): Promise<void> {
    const { refusals } = this.#host;
    const waiting = refusals.of(this.id);
    const { refusedCalls = NONE } = parts;
    const receipts =
      waiting.length + refusedCalls.length === 0
        ? parts.receipts
        : [...this.#receiptsOf([...waiting, ...refusedCalls]), ...parts.receipts];
    const once = receipts.map((receipt) => this.#storedAnswer(receipt));
    const messages = transitions?.fed.length
      ? [...parts.messages, ...transitions.fed]
      : parts.messages;
    const sent = messages.map(({ kind, key, once: id, body }) => {
      // Only the id of a message from a record of storage format 1 can be too long to store.
      const isTooLong = id && Buffer.byteLength(id) > DURABLE.maxKeyBytes;
      return { kind, key, shard: shardOf(key), once: isTooLong ? storedId(id) : id, body };
    });
    const tag = this.#nextTag();
    this.isInDoubt = false;
    try {
      const rows = { once, sent, notesShape, history: transitions?.history ?? parts.history };
      if (!(await this.#send(tag, row, parts, rows))) throw new OutdatedError();
    } catch (error) {
      if (!(error instanceof StoreError) || error.outcome === 'undone') throw error;
      this.isInDoubt = true;
      this.failure = error;
      const isStored = await this.#resolveInDoubt(tag).finally(() => this.#host.posted(messages));
      this.isInDoubt = false;
      if (!isStored) throw error;
    }
    this.failure = undefined;
    if (waiting.length > 0)
      refusals.remove(
        this.id,
        waiting.map(({ callId }) => callId),
      );
    if (sent.length > 0) this.#host.posted(messages);
    this.#adopt(tag, row, envelope);
    for (const answer of once) {
      if (this.#answers?.has(answer.id)) this.#answers.set(answer.id, answer);
    }
    this.#changed(this);
    if (this.isClosed) throw new MovedError();
  }

  /**
   * Finds out whether a write with an unknown outcome was stored, by looking for its
   * compare-and-swap `tag` in the row. If the row still has the old tag, the write may yet arrive.
   * To rule that out, this rewrites the old record under a new tag, so that the late write fails.
   */
  async #resolveInDoubt(tag: Tag): Promise<boolean> {
    const fence = this.#nextTag();
    const row = this.#sameRow();
    for (let failures = 0; ; failures += 1) {
      try {
        const { tag: found } = await this.#read();
        if (found === tag) return true;
        if (found !== this.tag && found !== fence) throw new OutdatedError();
        if (found === fence || (await this.#send(fence, row, NO_PARTS, { once: [] }))) break;
      } catch (error) {
        if (!this.#isWorthRetrying(error)) throw error;
        this.failure = error;
      }
      await pause(this.#host.clock, backoffMs(failures));
    }
    this.#adopt(fence, row, this.#envelope);
    this.#changed(this);
    return false;
  }

  #adopt(tag: Tag | null, row: Row | null, envelope: Envelope | null = null): void {
    this.tag = tag;
    this.row = row;
    this.#envelope = envelope;
    if (row?.body === null) this.removedAt = row.columns.since;
  }

  #nextTag(): Tag {
    this.#sentTag = ((this.#sentTag ?? randomId(this.#host.random)) % Number.MAX_SAFE_INTEGER) + 1;
    return this.#sentTag;
  }

  #send(tag: Tag, { body, due, columns }: Row, parts: Parts, rows: Rows): Promise<boolean> {
    if (this.isClosed) throw new MovedError();
    const { kind, key, shard, leaseId } = this.#assignment;
    return this.#host.store.write({
      kind: kind.name,
      key,
      shard,
      life: leaseId,
      was: this.tag,
      tag,
      body,
      due,
      columns,
      index: indexChanges(this.row?.columns, columns),
      once: rows.once,
      sent: rows.sent ?? NONE,
      history: rows.history ?? NONE,
      notesShape: rows.notesShape,
      consumed: parts.consumed,
      ran: parts.ran ?? NONE,
      refused: parts.refused ?? NONE,
      ranOnce: parts.ranOnce,
      erases: parts.erases,
      erasesHistory: parts.erasesHistory,
      queue: parts.queue === undefined ? undefined : deferredQueueOf(kind.name, parts.queue),
    });
  }

  async #read(once: readonly string[] = [], inbox = 0): Promise<ReadResult> {
    const { store } = this.#host;
    const { kind, key, shard, leaseId } = this.#assignment;
    if (this.isClosed) throw new MovedError();
    const found = await store.read({
      kind: kind.name,
      key,
      shard,
      life: leaseId,
      was: this.tag,
      once,
      inbox,
    });
    if (!found.isMine) this.#host.refused(this.#assignment);
    // Mark the shards before this node writes its first record (see `ShardRow.isMarked`).
    else if (!found.isMarked) await store.mark(leaseId);
    if (!found.isMine || this.isClosed) throw new MovedError();
    return found;
  }

  #receiptsOf(calls: readonly RefusedCall[]): readonly Receipt[] {
    const { clock, form } = this.#host;
    return calls.flatMap(({ callId: id, until, reason, cause: refused }) => {
      if (until <= clock.wallNow()) return [];
      const { bytes } = form.reply({ refused, reason, isUnrun: true });
      // Store the reason in `print` too, a field that normally holds the event's hash. Deleting the
      // entity erases `answer` but keeps `print`, so a retry gets the same refusal even then.
      return { id, print: reason, until, answer: bytes };
    });
  }

  #storedAnswer({ id, print, until, answer }: Receipt): StoredReceipt {
    const keptMs = isOnce(id) ? this.#assignment.kind.onceForMs : DURABLE.messageForMs;
    const hasOwnExpiry =
      !isPersistent(id) || id.startsWith(REOPENING) || print?.startsWith(ITEM_PRINT);
    const kept = hasOwnExpiry ? until : this.#host.clock.wallNow() + keptMs;
    return { id: storedId(id), print: print ?? '', answer, until: kept };
  }
}

type Rows = Pick<Parts, 'history'> & Pick<WriteRequest, 'once' | 'sent' | 'notesShape'>;

const NONE: readonly never[] = [];

/**
 * Whether the row in the store (`found`) is older than this node's copy (`known`), which means that
 * the store has lost commits. A missing row counts as older, because even a deleted entity leaves a
 * row (a tombstone).
 */
function isBefore(found: RecordColumns | null, known: RecordColumns | undefined): boolean {
  if (found === null) return true;
  return found.born === known?.born && (found.revision ?? 0) < (known.revision ?? 0);
}

/**
 * Returns the form in which a request id is stored. Most ids stay as they are. The id of a message
 * from an old release (storage format 1) may be too long for a database index. It is stored without
 * its prefix, which names the sender and ends at the last `/`.
 */
function storedId(id: string): string {
  return typeOfId(id) === 'format1' ? id.slice(id.lastIndexOf('/') + 1) : id;
}
