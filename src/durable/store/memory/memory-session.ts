import { StoreError, type StoreErrorReason } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock, Mailbox } from '../../../ports.ts';
import { isLarge, PendingLimiter } from '../batch-queue.ts';
import type { ReadRequest, ReadResult, WriteRequest } from '../entity-store.ts';
import type { FeedTransaction } from '../feed-session.ts';
import {
  bytesOfWrite,
  checkRead,
  rowsOfWrite,
  storableWrite,
  timeoutForSizeMs,
} from '../storable.ts';
import { type Operation, TableSession } from '../table-session.ts';
import { type MemoryFeedHost, MemoryFeedTransaction } from './memory-feeds.ts';
import type { MemoryTables } from './memory-tables.ts';

const NAME = 'memory';

export type StatementName = 'open' | 'feed' | 'exchange' | Operation;

/** A fault to inject into a statement. Without one, a statement succeeds and takes no time. */
export interface StatementFate {
  /**
   * How the statement fails:
   * - `refused`: the store is unavailable, and the call rejects at once.
   * - `request`: the statement never reaches the store.
   * - `reply`: the statement is executed, but its reply is lost.
   */
  readonly lost?: 'refused' | 'request' | 'reply';
  /**
   * The delay before the statement is executed. It is executed even if the caller has timed out by
   * then.
   */
  readonly delayMs?: number;
  /** The delay between the execution of the statement and the arrival of its reply. */
  readonly replyMs?: number;
}

/** The part of the store that a session uses. */
export interface MemoryServer {
  fateOf(statement: StatementName): StatementFate | null;
  /** False while requests and replies of this session are lost. */
  isReachable(): boolean;
  /** The clock of the simulated database server; null to use the clock of each session. */
  readonly clock: Clock | null;
  readonly listeners: MemoryFeedHost['listeners'];
  closed(session: MemorySession): void;
}

export class MemorySession extends TableSession {
  readonly #tables: MemoryTables;
  readonly #clock: Clock;
  readonly #server: MemoryServer;
  /** Statements with an injected fault that are still waiting for their reply. */
  readonly #faulty = new Set<Statement>();
  /** Statements without a fault, which run together at the end of the tick. */
  readonly #ready: Statement[] = [];
  /** These limiters bound the pending requests, as a session on a real database does. */
  readonly #reads = new PendingLimiter();
  readonly #writes = new PendingLimiter();
  readonly #largeWrites = new PendingLimiter();
  #isClosed = false;

  constructor(tables: MemoryTables, clock: Clock, server: MemoryServer) {
    super(NAME, tables.id);
    this.#tables = tables;
    this.#clock = clock;
    this.#server = server;
  }

  async read(request: ReadRequest): Promise<ReadResult> {
    checkRead(request);
    return this.#admit(this.#reads, 0, () => this.run('read', (tables) => tables.read(request)));
  }

  write(request: WriteRequest): Promise<boolean> {
    // This method is not `async`, which would cost three more microtasks per record.
    try {
      const storable = storableWrite(request, NAME);
      const bytes = bytesOfWrite(storable);
      const rows = rowsOfWrite(storable);
      return this.#admit(isLarge(bytes, rows) ? this.#largeWrites : this.#writes, bytes, () => {
        return this.run('write', (tables) => tables.write(storable), timeoutForSizeMs(bytes, rows));
      });
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async beginFeed(queue: string, limitMs: number): Promise<FeedTransaction> {
    const host: MemoryFeedHost = {
      id: this.id,
      run: (work) => this.run('feed', ({ feeds, now }) => work(feeds, now)),
      listeners: this.#server.listeners,
    };
    return new MemoryFeedTransaction(host, queue, limitMs);
  }

  /**
   * The mailbox for packets that nodes send each other through the store (the option `links`). One
   * exchange both sends and receives packets. If its reply is lost, so are the received packets,
   * and the node sends its outgoing packets again.
   */
  mailbox(): Mailbox {
    return {
      isNotified: true,
      prepare: async () => {},
      exchange: (exchange) =>
        this.run('exchange', ({ mailboxes, now }) => mailboxes.exchange(exchange, now)),
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#pending.map(({ reply }) => reply.promise));
    this.#server.closed(this);
  }

  /** Simulates a lost connection: every statement in flight fails with an unknown outcome. */
  disconnect(): void {
    const lost = new StoreError(NAME, 'connection_lost', 'unknown');
    for (const { reply } of this.#pending) reply.reject(lost);
  }

  get #pending(): readonly Statement[] {
    return [...this.#ready, ...this.#faulty];
  }

  #admit<Answer>(
    limiter: PendingLimiter,
    bytes: number,
    send: () => Promise<Answer>,
  ): Promise<Answer> {
    if (!limiter.enter(bytes)) return rejected('overloaded');
    const answer = send();
    const leave = () => limiter.leave(bytes);
    answer.then(leave, leave);
    return answer;
  }

  protected run<Answer>(
    name: Operation | 'feed' | 'exchange',
    run: (tables: MemoryTables) => Answer,
    limitMs: number = DURABLE.statementTimeoutMs,
  ): Promise<Answer> {
    if (this.#isClosed) return rejected('closed');
    const fate = this.#server.fateOf(name);
    if (fate?.lost === 'refused') return rejected('unreachable');
    const statement = { run, limitMs, reply: Promise.withResolvers<unknown>() };
    // Queue the statement; running it resolves `reply`. If `disconnect` rejects `reply` first, the
    // statement still runs, and its result is ignored.
    if (fate !== null || !this.#server.isReachable()) this.#runWithFault(statement, fate ?? {});
    else if (this.#ready.push(statement) === 1) this.#clock.endOfTurn(() => this.#runReady());
    return statement.reply.promise as Promise<Answer>;
  }

  #runReady(): void {
    for (const statement of this.#ready.splice(0))
      statement.reply.resolve(this.#execute(statement));
  }

  #execute({ run }: Statement): unknown {
    this.#tables.now = Math.floor((this.#server.clock ?? this.#clock).wallNow());
    return run(this.#tables);
  }

  #runWithFault(statement: Statement, { lost, delayMs = 0, replyMs = 0 }: StatementFate): void {
    const over = () => this.#faulty.delete(statement);
    this.#faulty.add(statement);
    statement.reply.promise.then(over, over);
    const timer = this.#clock.setTimeout(() => {
      statement.reply.reject(new StoreError(NAME, 'timeout', 'unknown'));
    }, statement.limitMs);
    if (lost === 'request' || !this.#server.isReachable()) return;
    const server = this.#server.clock ?? this.#clock;
    server.setTimeout(() => {
      const value = this.#execute(statement);
      if (lost === 'reply' || !this.#server.isReachable()) return;
      this.#clock.setTimeout(() => {
        this.#clock.clearTimeout(timer);
        statement.reply.resolve(value);
      }, replyMs);
    }, delayMs);
  }
}

interface Statement {
  readonly run: (tables: MemoryTables) => unknown;
  readonly limitMs: number;
  readonly reply: PromiseWithResolvers<unknown>;
}

function rejected(reason: StoreErrorReason): Promise<never> {
  return Promise.reject(new StoreError(NAME, reason, 'undone'));
}
