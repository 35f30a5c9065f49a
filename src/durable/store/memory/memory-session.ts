import { StoreError, type StoreErrorReason } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits.ts';
import type { Clock } from '../../../ports.ts';
import { Deferred } from '../../containers/deferred.ts';
import type {
  DueEntity,
  EntityQuery,
  EntityRow,
  KindTotals,
  Life,
  ReadAnswer,
  ReadRequest,
  Renewal,
  Served,
  ShardClaim,
  ShardName,
  ShardRow,
  StoreSession,
  WriteRequest,
} from '../entity-store.ts';
import { checkLife, checkQuery, checkRead, storableWrite } from '../storable.ts';
import type { MemoryTables } from './memory-tables.ts';

const NAME = 'memory';

export type StatementName = 'open' | Exclude<keyof StoreSession, 'close'>;

/** Disturbs a statement. An undisturbed statement succeeds and takes no time. */
export interface StatementFate {
  /**
   * `refused`: the store is away. `request`: the statement is lost. `reply`: it is done, the reply
   * is lost.
   */
  readonly lost?: 'refused' | 'request' | 'reply';
  /** Until the statement takes effect, also when its session has given up by then. */
  readonly delayMs?: number;
  /** From then until the reply arrives. */
  readonly replyMs?: number;
}

/** The part of the store that a session uses. */
export interface MemoryServer {
  fateOf(statement: StatementName): StatementFate | null;
  /** False while requests and replies of this session are lost. */
  isReachable(): boolean;
  /** The time of the store's machine; null to use the clock of each session. */
  readonly clock: Clock | null;
  closed(session: MemorySession): void;
}

export class MemorySession implements StoreSession {
  readonly #tables: MemoryTables;
  readonly #clock: Clock;
  readonly #server: MemoryServer;
  /** Disturbed statements without a reply. */
  readonly #disturbed = new Set<Statement>();
  /** Undisturbed statements, which run together at the end of the turn. */
  readonly #ready: Statement[] = [];
  #isClosed = false;

  constructor(tables: MemoryTables, clock: Clock, server: MemoryServer) {
    this.#tables = tables;
    this.#clock = clock;
    this.#server = server;
  }

  async join(life: Life, name: string, serves: readonly Served[], shards: number): Promise<void> {
    checkLife(name, serves);
    return this.#run('join', (tables) => tables.join(life, name, serves, shards));
  }

  renew(life: Life): Promise<Renewal> {
    return this.#run('renew', (tables) => tables.renew(life));
  }

  end(life: Life, beat: number | null): Promise<boolean> {
    return this.#run('end', (tables) => tables.end(life, beat));
  }

  shards(): Promise<readonly ShardRow[]> {
    return this.#run('shards', (tables) => tables.shards());
  }

  claim(life: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]> {
    return this.#run('claim', (tables) => tables.claim(life, shards));
  }

  give(to: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]> {
    return this.#run('give', (tables) => tables.give(to, shards));
  }

  async read(request: ReadRequest): Promise<ReadAnswer> {
    checkRead(request);
    return this.#run('read', (tables) => tables.read(request));
  }

  write(request: WriteRequest): Promise<boolean> {
    // `async` would take three more turns of promises for each record.
    try {
      const storable = storableWrite(request);
      return this.#run('write', (tables) => tables.write(storable));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  due(shards: readonly ShardName[], before: number, limit: number): Promise<readonly DueEntity[]> {
    return this.#run('due', (tables) => tables.due(shards, before, limit));
  }

  async list(query: EntityQuery): Promise<readonly EntityRow[]> {
    checkQuery(query);
    return this.#run('list', (tables) => tables.list(query));
  }

  async states(kind: string): Promise<readonly string[]> {
    checkQuery({ kind, limit: 0 });
    return this.#run('states', (tables) => tables.states(kind));
  }

  async count(kind: string): Promise<KindTotals> {
    checkQuery({ kind, limit: 0 });
    return this.#run('count', (tables) => tables.count(kind));
  }

  clean(now: number): Promise<number> {
    return this.#run('clean', (tables) => tables.clean(now - DURABLE.keepForgottenMs));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#pending.map(({ reply }) => reply.promise));
    this.#server.closed(this);
  }

  /** Loses the connection: the outcome of every statement under way is unknown. */
  disconnect(): void {
    const lost = new StoreError(NAME, 'connection_lost', 'unknown');
    for (const { reply } of this.#pending) reply.reject(lost);
  }

  get #pending(): readonly Statement[] {
    return [...this.#ready, ...this.#disturbed];
  }

  #run<Answer>(name: StatementName, run: (tables: MemoryTables) => Answer): Promise<Answer> {
    if (this.#isClosed) return rejected('closed');
    const fate = this.#server.fateOf(name);
    if (fate?.lost === 'refused') return rejected('unreachable');
    const statement = { run, reply: new Deferred<unknown>() };
    // After `disconnect` the promise is settled, and an answer changes nothing.
    if (fate !== null || !this.#server.isReachable()) this.#suffer(statement, fate ?? {});
    else if (this.#ready.push(statement) === 1) this.#clock.endOfTurn(() => this.#runReady());
    return statement.reply.promise as Promise<Answer>;
  }

  #runReady(): void {
    for (const { run, reply } of this.#ready.splice(0)) reply.resolve(run(this.#tables));
  }

  #suffer(statement: Statement, { lost, delayMs = 0, replyMs = 0 }: StatementFate): void {
    const over = () => this.#disturbed.delete(statement);
    this.#disturbed.add(statement);
    statement.reply.promise.then(over, over);
    const timer = this.#clock.setTimeout(() => {
      statement.reply.reject(new StoreError(NAME, 'timeout', 'unknown'));
    }, DURABLE.statementTimeoutMs);
    if (lost === 'request' || !this.#server.isReachable()) return;
    const server = this.#server.clock ?? this.#clock;
    server.setTimeout(() => {
      const value = statement.run(this.#tables);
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
  readonly reply: Deferred<unknown>;
}

function rejected(reason: StoreErrorReason): Promise<never> {
  return Promise.reject(new StoreError(NAME, reason, 'undone'));
}
