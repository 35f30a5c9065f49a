import { DURABLE } from '../../../limits/durable.ts';
import type { Clock } from '../../../ports.ts';
import { BatchQueue } from '../batch-queue.ts';
import type { ReadRequest, ReadResult, WriteRequest } from '../entity-store.ts';
import type { FeedTransaction } from '../feed-session.ts';
import type { MoveSession } from '../move-marks.ts';
import { OPERATIONS } from '../operations.ts';
import {
  bytesOfWrite,
  checkRead,
  rowsOfWrite,
  storableWrite,
  timeoutOfWritesMs,
} from '../storable.ts';
import { type Operation, TableSession, type Tables } from '../table-session.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { Connection } from './connection.ts';
import { failure, failureOf } from './failure.ts';
import { FileWatch } from './file-watch.ts';
import { FeedScheduler } from './sqlite-feeds.ts';
import { SqliteTables } from './sqlite-tables.ts';
import { Transactions } from './transactions.ts';
import type { WalFile } from './wal-file.ts';

const NAME = 'sqlite';

/** An open database in which the tables exist. */
export interface OpenFile {
  readonly connection: Connection;
  readonly wal: WalFile | null;
  readonly checkpoints: Checkpoints;
  /** The store id, from the table chartmesh_store. */
  readonly id: string;
}

export class SqliteSession extends TableSession {
  readonly #connection: Connection;
  readonly #tables: SqliteTables;
  readonly #transactions: Transactions;
  readonly #wal: WalFile | null;
  readonly #checkpoints: Checkpoints;
  readonly #watch: FileWatch;
  readonly #reads: BatchQueue<ReadRequest, ReadResult>;
  readonly #writes: BatchQueue<WriteRequest, boolean>;
  readonly #feeds: FeedScheduler;
  readonly #running = new Set<Promise<unknown>>();
  #closing: Promise<void> | null = null;

  constructor({ connection, wal, checkpoints, id }: OpenFile, cluster: string, clock: Clock) {
    super(NAME, id);
    this.#connection = connection;
    this.#wal = wal;
    this.#checkpoints = checkpoints;
    this.#watch = new FileWatch(connection);
    this.#tables = new SqliteTables(connection, cluster, id);
    this.#transactions = new Transactions(connection, clock);
    this.#feeds = new FeedScheduler({
      connection,
      checkpoints,
      cluster,
      clock,
      check: () => this.#watch.check('undone'),
      sync: async () => wal?.sync(),
    });
    // One batch at a time is enough, because the connection cannot run concurrent transactions.
    const options = { store: NAME, clock, concurrency: 1, maxBatch: DURABLE.maxBlockingBatch };
    this.#reads = new BatchQueue({
      ...options,
      run: (requests) =>
        this.#transact('read', (tables) => requests.map((each) => tables.read(each))),
      bytesOf: () => 0,
    });
    this.#writes = new BatchQueue({
      ...options,
      run: (requests) => {
        const work = (tables: Tables) => requests.map((each) => tables.write(each));
        return this.#transact('write', work, timeoutOfWritesMs(requests));
      },
      bytesOf: bytesOfWrite,
      rowsOf: rowsOfWrite,
    });
  }

  async read(request: ReadRequest): Promise<ReadResult> {
    checkRead(request);
    return this.#reads.add(request);
  }

  async write(request: WriteRequest): Promise<boolean> {
    return this.#writes.add(storableWrite(request, NAME));
  }

  readonly moveMarks: MoveSession['moveMarks'] = () =>
    this.run('shards', () => this.#tables.moveMarks());

  beginFeed(queue: string): Promise<FeedTransaction> {
    return this.#feeds.begin(queue);
  }

  /** Resolves when the file is closed. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.all([this.#feeds.close(), this.#reads.close(), this.#writes.close()]);
    await Promise.allSettled(this.#running);
    await this.#wal?.close();
    this.#checkpoints.close(this.#watch.isIntact);
    this.#connection.close();
  }

  protected async run<Result>(
    operation: Operation,
    work: (tables: Tables) => Result,
    limitMs?: number,
  ): Promise<Result> {
    if (this.#closing !== null) throw failure('closed', 'undone');
    const running = this.#transact(operation, work, limitMs);
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  /**
   * Runs `work` in a transaction, and resolves only when everything that it wrote or read is
   * flushed to disk. A read waits too, because it may have seen a commit that is not flushed yet,
   * and that a power failure would undo.
   */
  async #transact<Result>(
    operation: Operation,
    work: (tables: Tables) => Result,
    limitMs: number = DURABLE.statementTimeoutMs,
  ): Promise<Result> {
    const isWriting = OPERATIONS[operation].access === 'write';
    // On a connection that is shared with the application, use `begin immediate` even for a read.
    // The application may have an unfinished statement, such as an open iterator, which holds the
    // connection on an old snapshot. A plain `begin` would then read stale data, whereas
    // `begin immediate` fails as busy and is retried.
    const begin = isWriting || this.#connection.isShared ? 'begin immediate' : 'begin';
    const result = await this.#transactions.whenFree(() => {
      this.#watch.check('undone');
      const done = this.#transactions.run(begin, () => {
        const commits = this.#watch.count();
        if (isWriting) this.#watch.incrementCommits();
        this.#wal?.detectCommits(isWriting ? commits + 1 : commits);
        return work(this.#tables);
      });
      if (isWriting) this.#watch.confirmCommit();
      if (isWriting) this.#checkpoints.runIfDue();
      return done;
    }, limitMs);
    if (!isWriting) {
      await this.#wal?.synced();
      return result;
    }
    try {
      await this.#wal?.sync(limitMs);
      this.#watch.check('unknown');
      return result;
    } catch (error) {
      throw failureOf(error, 'unknown');
    }
  }
}
