import { USE_LZ4 } from './compression.ts';
import type { Prepared, PreparedStatements } from './prepared.ts';

/** A parameter value: a string in the text format, or a buffer in the type's binary format. */
export type Parameter = string | Buffer | null;

/** A row with each column as text. */
export type Row = readonly (string | null)[];

/** Runs a statement whose `$1` is the cluster. `values` supplies the parameters from `$2` on. */
export type Run = (text: string, values: readonly Parameter[]) => Promise<readonly Row[]>;

/** The part of the `pg` protocol connection that a custom query (a `Submittable`) uses. */
export interface WireConnection {
  readonly stream: { cork?(): void; uncork?(): void };
  close(target: { readonly type: 'S'; readonly name: string }): void;
  parse(statement: { readonly text: string; readonly name: string }): void;
  bind(parameters: { readonly values: readonly Parameter[]; readonly statement: string }): void;
  execute(portal: object): void;
  sync(): void;
}

export interface Statement {
  /**
   * A SQL comment that is prepended to `text`. It holds a unique id of the connection, by which the
   * statement can be found in `pg_stat_activity`.
   */
  readonly comment: string;
  readonly text: string;
  readonly values: readonly Parameter[];
  /**
   * The prepared statement cache. With null, the server plans the statement for its parameter
   * values and does not keep the plan.
   */
  readonly prepared: PreparedStatements | null;
  /** The `statement_timeout` in ms, after which the server aborts and rolls back the statement. */
  readonly serverTimeoutMs: number;
  /** The `search_path` for this statement. Null keeps that of the connection. */
  readonly searchPath: string | null;
  /** True if the connection's default isolation level is not `read committed`. */
  readonly isStrict: boolean;
  readonly usesLz4: boolean;
}

export interface Result {
  readonly rows: readonly Row[];
  /** True on a standby or on a demoted, read-only primary, where the rows may be stale. */
  readonly isReadOnly: boolean;
}

/**
 * Makes this transaction's commit wait for the disk, by turning `synchronous_commit` on if it is
 * off. Any other value, such as `remote_apply`, is kept.
 */
export const DURABLE_COMMIT = `set_config('synchronous_commit', case current_setting('synchronous_commit')
    when 'off' then 'on' else current_setting('synchronous_commit') end, true)`;

/**
 * The settings sent before each statement. They are transaction-local, because session settings do
 * not work behind PgBouncer, where each transaction may run on a different connection.
 *
 * Commits wait for the disk even if the application has turned `synchronous_commit` off.
 *
 * Sequential scans, bitmap scans and sorts are disabled, which forces the planner to use the index
 * that matches the statement's `order by`. The planner cannot be left to choose, because its
 * statistics are always wrong for a queue, a new table, or a new cluster in a large table. It would
 * then read a whole kind to find one key.
 *
 * JIT is off as a consequence. With sorts disabled, an unavoidable sort gets a huge cost estimate,
 * which would trigger JIT compilation.
 */
export const SETTINGS = `
select current_setting('transaction_read_only'), set_config('statement_timeout', $1, true),
  set_config('search_path', coalesce($2, current_setting('search_path')), true),
  ${DURABLE_COMMIT},
  set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
  set_config('enable_sort', 'off', true), set_config('jit', 'off', true)`;

/**
 * The settings for prepared statements: `SETTINGS`, plus a forced generic plan, which is made once
 * and reused. Otherwise the server would plan every small batch again, because it overestimates the
 * length of array parameters and so finds the generic plan too expensive.
 *
 * Reusing a plan is safe, because `SETTINGS` forces the choice of index. A plan made for an empty
 * table is thus also right for a full one.
 */
const PREPARED_SETTINGS = `${SETTINGS}, set_config('plan_cache_mode', 'force_generic_plan', true)`;

/**
 * The variants of the settings query. They are built once, so that the cache of prepared statements
 * need not hash a new string for each statement.
 */
const USUAL = { plain: SETTINGS, prepared: PREPARED_SETTINGS };
const LZ4 = { plain: `${SETTINGS}, ${USE_LZ4}`, prepared: `${PREPARED_SETTINGS}, ${USE_LZ4}` };

/**
 * Forces `read committed` for one transaction, so that the statement takes its own snapshot. At a
 * stricter level, it would reuse the snapshot of the `SETTINGS` query before it. If an
 * `alter table` rewrote a table between the two, that table would appear empty in the older
 * snapshot.
 */
const READ_COMMITTED = `set transaction_isolation = 'read committed'`;

/**
 * An autocommitted statement with a server-side timeout, to be passed to `client.query()` of `pg`.
 * The settings and the statement are sent together as one transaction, which costs one round trip.
 * The server commits without waiting for the client again, so no locks stay held if this process is
 * paused. Columns arrive as strings, so the application's type parsers have no effect.
 */
export class LimitedStatement {
  readonly #statement: Statement;
  readonly #rows: Row[] = [];
  #settings: Row | null = null;
  readonly #parsed: Prepared[] = [];
  /** Public and mutable because `pg` wraps it when the connection has a `query_timeout`. */
  callback: (error: Error | null, result?: Result) => void;

  constructor(statement: Statement, callback: LimitedStatement['callback']) {
    this.#statement = statement;
    this.callback = callback;
  }

  submit(connection: WireConnection): void {
    const { comment, text, values, prepared, serverTimeoutMs, searchPath, isStrict } =
      this.#statement;
    const settings = (this.#statement.usesLz4 ? LZ4 : USUAL)[prepared ? 'prepared' : 'plain'];
    connection.stream.cork?.();
    if (isStrict) this.#send(connection, '', READ_COMMITTED, []);
    this.#send(connection, '', settings, [`${Math.ceil(serverTimeoutMs)}`, searchPath]);
    this.#send(connection, comment, text, values);
    connection.sync();
    connection.stream.uncork?.();
  }

  #send(connection: WireConnection, comment: string, text: string, values: readonly Parameter[]) {
    const prepared = this.#statement.prepared?.of(text) ?? null;
    const name = prepared?.name ?? '';
    if (prepared?.isParsed === false) {
      // Close any prepared statement of this name first. An earlier attempt may have prepared it
      // before failing.
      connection.close({ type: 'S', name });
      this.#parsed.push(prepared);
    }
    if (!prepared?.isParsed) connection.parse({ text: comment + text, name });
    connection.bind({ values, statement: name });
    connection.execute({});
  }

  handleDataRow({ fields }: { readonly fields: Row }): void {
    if (this.#settings === null) this.#settings = fields;
    else this.#rows.push(fields);
  }

  handleCommandComplete(): void {}

  /** `pg` calls this method after the transaction has committed. */
  handleReadyForQuery(): void {
    for (const prepared of this.#parsed) prepared.isParsed = true;
    this.callback(null, { rows: this.#rows, isReadOnly: this.#settings?.[0] === 'on' });
  }

  handleError(error: Error): void {
    this.callback(error);
  }
}
