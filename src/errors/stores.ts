/** Errors of the stores of entities. */
import { type Cause, ClusterError, preview, ReasonError, reasonIn } from '../errors.ts';
import { isError } from './short-text.ts';

/** `undone`: nothing was changed. `unknown`: no reply came, so the statement may have run. */
export type StoreOutcome = 'undone' | 'unknown';

const STORE_ADVICE = {
  hints: {
    timeout:
      "The store is slow, the node's own event loop is too busy to read its answers, a chartmesh_* table is locked, or a synchronous standby is unavailable.",
    unreachable: 'Start the store, or fix its connection settings.',
    connection_lost:
      'The store has restarted or the network failed: chartmesh retries automatically.',
    read_only: 'Connect to the primary server: a replica may have stale data.',
    refused: 'Correct the values that the store has rejected.',
    permission: 'Grant the role read and write access to all rows of the chartmesh_* tables.',
    full: 'Free some space on the disk of the store, or give it a larger one.',
    overloaded: 'Reduce the load, or move the store to a faster host.',
    closed: 'The connection to the store was closed, or the node that used it was stopped.',
    file_changed:
      'Restart the node. Delete, move or restore the SQLite files only while all nodes are stopped. ' +
      'If this process opens the file with SQLite itself, pass that database to sqliteStore().',
    failed: 'Fix the problem that the database has reported.',
  },
  retryable: ['timeout', 'unreachable', 'connection_lost', 'read_only', 'full', 'overloaded'],
} as const;

/** The `reason` of a `StoreError`. */
export type StoreErrorReason = keyof typeof STORE_ADVICE.hints;

const TEXTS: Record<StoreErrorReason, string> = {
  timeout: 'has not answered in time',
  unreachable: 'cannot be reached',
  connection_lost: 'has lost the connection',
  read_only: 'is a replica, or its connection is read-only',
  refused: 'refuses the values',
  permission: 'does not permit the statement',
  full: 'has no space left',
  overloaded: 'has too many requests waiting',
  closed: 'is closed',
  file_changed:
    'has stopped until a restart, because another program or a second SQLite library changed its files',
  failed: 'reports an error',
};

/**
 * The database has failed. `cause` is the error of the driver or the server, on PostgreSQL with the
 * SQLSTATE as `code`. The usual causes on PostgreSQL are:
 *
 * - `unreachable`: the server is down, the password is wrong, no connection is left, or the TLS
 *   settings do not fit. If the cause is the number of connections or TLS, the error message names
 *   the setting to change.
 * - `connection_lost`: the server has crashed or restarted.
 * - `timeout`: a table is locked, the synchronous standby is unavailable, or the node's own event
 *   loop is too busy to read the answer.
 * - `read_only`: the database address points to a read-only standby server.
 * - `full`: the disk is full. Writes resume when there is space.
 * - `permission`: a privilege is missing, or row level security has no policy.
 * - `refused`: a key or a state contains a character that the database's encoding cannot represent.
 */
export class StoreError extends ReasonError<StoreErrorReason> {
  readonly code = 'STORE_FAILED';
  /** The type of store: `postgres`, `sqlite` or `memory`. */
  readonly store: string;
  readonly outcome: StoreOutcome;

  /** `remedy` goes into the message, which errors and warnings that wrap this one repeat. */
  constructor(
    store: string,
    reason: StoreErrorReason,
    outcome: StoreOutcome,
    options?: Cause & { readonly remedy?: string | undefined },
  ) {
    const { cause, remedy } = options ?? {};
    const detail = (isError(cause) ? `: ${textOf(cause)}` : '') + (remedy ? `. ${remedy}` : '');
    const message = `The ${store} store ${TEXTS[reason]} (${outcome})${detail}`;
    super(message, reason, STORE_ADVICE, options);
    this.store = store;
    this.outcome = outcome;
  }
}

/** If all addresses of a host refuse the connection, Node.js throws an error without a message. */
function textOf(cause: Error): string {
  if (cause.message !== '' || !(cause instanceof AggregateError)) return cause.message;
  return cause.errors.map((each) => (isError(each) ? each.message : preview(each))).join(', ');
}

export type StoreSetupReason =
  'invalid' | 'file' | 'tables' | 'format' | 'environment' | 'sequence' | 'moved';

/** The store is unusable until you change its options, its tables or the installed release. */
export class StoreSetupError extends ClusterError {
  readonly code = 'STORE_SETUP';
  readonly hint: string;
  readonly store: string;
  readonly reason: StoreSetupReason;

  constructor(
    store: string,
    reason: StoreSetupReason,
    problem: string,
    hint: string,
    options?: Cause,
  ) {
    super(`The ${store} store cannot be used: ${problem}`, options);
    this.store = store;
    this.reason = reason;
    this.hint = hint;
  }
}

/**
 * A kind is served from its own store, while the cluster's store has entities of that kind.
 *
 * A node refuses to let a kind begin empty in that way. So this is reported only if the kind's own
 * store has served it before, or if it was allowed to begin empty.
 *
 * If a kind is given the database of its senders, messages in transit stay in the column `cargo` of
 * `chartmesh_relay`, which `entity.troubled` reports. They are delivered when the kind is served
 * from the old database again. To drop them, set `cargo` to null.
 */
export class EntitiesLeftBehindError extends ClusterError {
  readonly code = 'ENTITIES_LEFT_BEHIND';
  readonly hint =
    'Changing `store` does not move existing entities. Remove the option to run them again, or transfer them with `chartmesh move` before you give the kind its own store.';

  constructor(kind: string) {
    super(
      `The kind ${preview(kind)} has its own store, but the cluster's store has entities of it, which no longer run`,
    );
  }
}

/** The error for a process that only opens existing tables, such as a guest, and finds none. */
export function unusedStore(store: string, table = 'chartmesh_node'): StoreSetupError {
  const hint =
    'Pass the store that the nodes use, including its schema, or start a node with Cluster.start({ store }).';
  return new StoreSetupError(store, 'tables', `it has no table ${table}`, hint);
}

/** A string contains characters that some stores cannot hold. Nothing was stored. */
export class UnstorableTextError extends ClusterError {
  readonly code = 'UNSTORABLE_TEXT';
  readonly hint = 'Use well-formed Unicode without NUL, and short keys and ids.';
  /** Which string it is, for example `key` or `id of once`. */
  readonly field: string;
  readonly reason: string;
  readonly delivered = 'no';

  constructor(field: string, text: string, reason: string) {
    super(`The ${field} ${preview(text)} cannot be stored: it ${reason}`);
    this.field = field;
    this.reason = reason;
  }
}

const TRANSACTION_ADVICE = {
  hints: {
    no_transaction:
      'Pass a `pg` client from pool.connect(), your SQLite database, or the `tx` of a feed.',
    not_open: 'Run `begin` on the same connection first, and await the call before the commit.',
    other_database: 'Use a connection to the database of the store, or leave out `tx`.',
    permission:
      'Grant the role insert on chartmesh_inbox, and select on chartmesh_store and chartmesh_shard.',
    no_store:
      'Pass the database to Cluster.start({ store: sqliteStore(database) }), and await the start.',
    unknown_kind:
      'Correct the name of the kind. If it is right, pass entities() the result of defineKind(), or the `store` of the kind.',
    aborted:
      'Roll back the transaction. The exact reason is unknown because your `tx.query` did not return its rows. Make it resolve to `{ rows }`, and the next error will name the reason.',
  },
  retryable: [],
} as const;

export type TransactionErrorReason = keyof typeof TRANSACTION_ADVICE.hints;

const TRANSACTION_TEXTS: Record<TransactionErrorReason, string> = {
  no_transaction: 'it is a pool, or not a connection',
  not_open: 'it has no open transaction',
  other_database: 'it is connected to a different database than the store',
  permission: 'it is read-only, or its role lacks a privilege',
  no_store: 'this node does not know the store of the kind',
  unknown_kind: 'no node serves the kind, or has ever served it from this store',
  aborted: 'it is not an open transaction in the store of the kind, and the database has ended it',
};

export const isTransactionReason = reasonIn(TRANSACTION_ADVICE);

/**
 * The `tx` passed to `post` or `create` was refused. Unless the reason is `aborted`, the
 * transaction is still usable.
 *
 * A refused call has stored nothing. `not_open` is also the reason for a transaction that has
 * already ended, and `permission` for one that is read-only. `other_database` is also the reason
 * for a connection to a copy of the store's database. `no_store` means that `tx` is a SQLite
 * database, and this node has not opened the kind's store. `unknown_kind` means that the node knows
 * the kind only by its name, and that kind has never been served from the node's store. `aborted`
 * replaces the other reasons if the results of `tx.query` have no `rows`, because chartmesh then
 * cannot read the exact cause.
 */
export class TransactionError extends ReasonError<TransactionErrorReason> {
  readonly code = 'TRANSACTION_REFUSED';
  readonly delivered = 'no';

  constructor(reason: TransactionErrorReason, options?: Cause) {
    super(
      `The \`tx\` is refused: ${TRANSACTION_TEXTS[reason]}`,
      reason,
      TRANSACTION_ADVICE,
      options,
    );
  }
}
