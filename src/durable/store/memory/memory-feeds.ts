/**
 * Change feeds in the memory store, which runs no SQL. The statements of a feed's handler are
 * buffered, and passed to the `onCommit` listeners when the transaction commits. So a listener sees
 * only the statements that a real database would have committed.
 */
import { StoreError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { FEEDS } from '../../../limits/transitions.ts';
import {
  type FeedLag,
  type FeedTransaction,
  lagOfQueues,
  type WaitingEntry,
} from '../feed-session.ts';
import type { TransactionRow } from '../letters.ts';
import type { Inbox } from './inbox.ts';
import { type Receiver, WHICH_STORE } from './user-transaction.ts';

/** A call of `tx.query` in the handler of a feed. */
export interface CommittedStatement {
  readonly text: string;
  readonly values: readonly unknown[];
}

/** An open feed transaction, which can hold locks on inbox rows. */
interface Holder {
  /** When the store aborts the transaction as idle, by the store's clock. */
  until: number;
}

interface Taken {
  readonly entry: WaitingEntry;
  /** The retry state to store if the handler failed on this transition; null if it did not fail. */
  note: string | null;
  statements: CommittedStatement[];
  posts: TransactionRow[];
}

/** The pending feed transitions of one cluster, and the transactions that have locked them. */
export class MemoryFeeds {
  readonly #inbox: Inbox;
  /**
   * The transaction that holds each lock. Keyed by inbox row, so a lock disappears with its row.
   */
  readonly #locks = new WeakMap<object, Holder>();

  constructor(inbox: Inbox) {
    this.#inbox = inbox;
  }

  lag(now: number): readonly FeedLag[] {
    return lagOfQueues(this.#inbox.kinds(), (queue) => {
      const rows = this.#inbox.rowsOf(queue, null, FEEDS.maxCounted);
      return {
        waiting: rows.length,
        oldestMs: rows.reduce((oldestMs, { at }) => Math.max(oldestMs, now - at), 0),
        heldUp: new Set(rows.filter(({ isParked }) => isParked).map(({ key }) => key)).size,
      };
    });
  }

  firstSteps(queue: string, keys: readonly string[], limit: number): readonly WaitingEntry[] {
    const rows = keys.flatMap((key) => this.#inbox.rowsOf(queue, key, limit));
    return rows.map(({ key, id, once }) => ({ key, id, note: once }));
  }

  drop(queue: string): number {
    const rows = this.#inbox.rowsOf(queue, null, DURABLE.maxCleaned);
    for (const { key, id } of rows) this.#inbox.take(queue, key, id);
    return rows.length;
  }

  lock(queue: string, { key, id }: WaitingEntry, holder: Holder, now: number): Uint8Array | null {
    const row = this.#inbox.find(queue, key, id);
    if (row === null || (this.#locks.get(row)?.until ?? now) > now) return null;
    this.#locks.set(row, holder);
    return row.body?.slice() ?? new Uint8Array();
  }

  /** Returns false, and changes nothing, if the transaction has timed out or lost a lock. */
  commit(queue: string, taken: readonly Taken[], holder: Holder, now: number): boolean {
    const isHeld = ({ entry }: Taken) => {
      const row = this.#inbox.find(queue, entry.key, entry.id);
      return row !== null && this.#locks.get(row) === holder;
    };
    const isOpen = holder.until > now && taken.every(isHeld);
    holder.until = Number.NEGATIVE_INFINITY;
    if (!isOpen) return false;
    for (const { entry, note, posts } of taken) {
      for (const row of posts) this.#inbox.add(row.kind, { ...row, event: null }, now);
      if (note === null) this.#inbox.take(queue, entry.key, entry.id);
      else this.#inbox.hold(queue, entry.key, entry.id, note);
    }
    return true;
  }
}

export interface MemoryFeedHost {
  /** The id of the store. */
  readonly id: string;
  /** Runs one statement, which fault injection may drop or delay. */
  run<Answer>(work: (feeds: MemoryFeeds, now: number) => Answer): Promise<Answer>;
  readonly listeners: ReadonlySet<(statement: CommittedStatement) => void>;
}

export class MemoryFeedTransaction implements FeedTransaction {
  readonly #host: MemoryFeedHost;
  readonly #queue: string;
  readonly #idleMs: number;
  readonly #holder: Holder = { until: Number.POSITIVE_INFINITY };
  readonly #taken: Taken[] = [];

  constructor(host: MemoryFeedHost, queue: string, limitMs: number) {
    this.#host = host;
    this.#queue = queue;
    this.#idleMs = limitMs + FEEDS.graceMs;
  }

  async take(entry: WaitingEntry): Promise<Uint8Array | null> {
    const holder = this.#holder;
    const body = await this.#host.run((feeds, now) => {
      if (holder.until <= now) return null;
      holder.until = now + this.#idleMs;
      return feeds.lock(this.#queue, entry, holder, now);
    });
    if (body !== null) this.#taken.push({ entry, note: null, statements: [], posts: [] });
    return body;
  }

  async query(text: string, values: unknown[] = []): ReturnType<FeedTransaction['query']> {
    if (text === WHICH_STORE) {
      const post: Receiver['post'] = (row) => this.#taken.at(-1)?.posts.push(row);
      return { rows: [{ id: this.#host.id, post } satisfies Receiver] };
    }
    if (this.#host.listeners.size === 0) {
      throw new Error('the memory store runs no SQL: watch the statements with store.onCommit()');
    }
    this.#taken.at(-1)?.statements.push({ text, values: [...values] });
    return { rows: [] };
  }

  async putBack(_: WaitingEntry, note: string): Promise<void> {
    Object.assign(this.#taken.at(-1) ?? {}, { note, statements: [], posts: [] });
  }

  async commit(): Promise<void> {
    const isCommitted = await this.#host.run((feeds, now) => {
      if (!feeds.commit(this.#queue, this.#taken, this.#holder, now)) return false;
      for (const statement of this.#taken.flatMap(({ statements }) => statements)) {
        for (const listener of this.#host.listeners) listener(statement);
      }
      return true;
    });
    if (!isCommitted) throw new StoreError('memory', 'connection_lost', 'undone');
  }

  async abandon(): Promise<void> {
    const holder = this.#holder;
    if (holder.until === Number.NEGATIVE_INFINITY) return;
    const end = () => {
      holder.until = Number.NEGATIVE_INFINITY;
    };
    // If the rollback does not reach the store, the transaction times out instead.
    await this.#host.run(end).catch(() => {});
  }
}
