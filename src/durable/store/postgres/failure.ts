import { StoreError, type StoreErrorReason, type StoreOutcome } from '../../../errors/stores.ts';
import { tlsRemedy } from './tls-remedy.ts';

const NAME = 'postgres';

/** Maps SQLSTATE prefixes to error reasons. The longest matching prefix wins. */
const REASONS: Readonly<Record<string, StoreErrorReason>> = {
  '08': 'connection_lost',
  '57P': 'connection_lost',
  '40003': 'connection_lost',
  // The server's `statement_timeout` and `lock_timeout`.
  '57014': 'timeout',
  '55P03': 'timeout',
  '25006': 'read_only',
  '42501': 'permission',
  '28': 'permission',
  '53': 'overloaded',
  '53100': 'full',
  // Invalid data, constraint violations, and server limits such as the size of an index entry.
  '22': 'refused',
  '23': 'refused',
  '54': 'refused',
};

/** Returns the SQLSTATE of a server error, or null for other errors, such as socket errors. */
export function stateOf(error: unknown): string | null {
  if (!(error instanceof Error) || !('code' in error)) return null;
  const { code } = error;
  // Node.js errors have a `code` too, so accept only five characters that include a digit. That
  // excludes both `ECONNRESET` and `EPIPE`.
  return typeof code === 'string' && /^(?=.*\d)[0-9A-Z]{5}$/.test(code) ? code : null;
}

/** True for deadlocks and serialization failures, after which a retry may succeed. */
export function isConflict(error: unknown): boolean {
  const state = stateOf(error);
  return state?.startsWith('40') === true && state !== '40003';
}

/** True if the server did not find the prepared statement, and therefore ran nothing. */
export function isUnprepared(error: unknown): boolean {
  return stateOf(error) === '26000';
}

/**
 * Wraps the error of a statement that was already sent. If the connection was lost, the outcome is
 * unknown.
 */
export function failureOf(error: unknown): StoreError {
  // Check the severity before the SQLSTATE: a proxy that closes the connection may report any
  // SQLSTATE.
  const reason = isFatal(error) ? 'connection_lost' : reasonOf(stateOf(error));
  const outcome = reason === 'connection_lost' ? 'unknown' : 'undone';
  return new StoreError(NAME, reason, outcome, { cause: error });
}

/**
 * Matches the messages with which connection poolers refuse a client because they have too many.
 * PostgreSQL itself reports that with a SQLSTATE.
 */
const POOLER_IS_FULL = /max_client_conn|max client connections|max clients reached/i;

const FEWER_CONNECTIONS =
  'Give postgresStore a `pg` pool with `max: 5`, so that a node with a feed opens five ' +
  "connections, and leave room for one extra node during a deploy. Or raise the database's " +
  'connection limit.';

/** True if the server or a pooler has refused a connection because it has too many. */
export function isOutOfConnections(error: unknown): boolean {
  return (
    stateOf(error) === '53300' || (error instanceof Error && POOLER_IS_FULL.test(error.message))
  );
}

/** The error for a failed connection attempt. */
export function dialFailureOf(error: unknown): StoreError {
  const remedy = isOutOfConnections(error) ? FEWER_CONNECTIONS : tlsRemedy(error);
  return new StoreError(NAME, 'unreachable', 'undone', { cause: error, remedy });
}

/** Creates a `StoreError` for a failure without a server error. `detail` describes the cause. */
export function failure(
  reason: StoreErrorReason,
  outcome: StoreOutcome,
  detail?: string,
): StoreError {
  return new StoreError(NAME, reason, outcome, detail ? { cause: new Error(detail) } : undefined);
}

/** True if the error terminates the connection. The statement may already have committed. */
function isFatal(error: unknown): boolean {
  if (!(error instanceof Error) || !('severity' in error)) return false;
  return error.severity === 'FATAL' || error.severity === 'PANIC';
}

function reasonOf(state: string | null): StoreErrorReason {
  if (state === null) return 'connection_lost';
  for (const length of [5, 3, 2]) {
    const reason = REASONS[state.slice(0, length)];
    if (reason !== undefined) return reason;
  }
  return 'failed';
}
