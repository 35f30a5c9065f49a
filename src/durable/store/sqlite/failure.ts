import {
  StoreError,
  type StoreErrorReason,
  type StoreOutcome,
  StoreSetupError,
} from '../../../errors/stores.ts';
import { ClusterError } from '../../../errors.ts';
import { fieldOf } from './driver.ts';

const NAME = 'sqlite';

/** SQLite's primary result codes. The npm drivers report the name, and `node:sqlite` the number. */
const CODES = {
  SQLITE_BUSY: 5,
  SQLITE_LOCKED: 6,
  SQLITE_READONLY: 8,
  SQLITE_FULL: 13,
  SQLITE_CANTOPEN: 14,
  SQLITE_TOOBIG: 18,
  SQLITE_CONSTRAINT: 19,
  SQLITE_MISMATCH: 20,
  SQLITE_NOTADB: 26,
} as const;

type Code = keyof typeof CODES;

const REASONS: Partial<Record<Code, StoreErrorReason>> = {
  SQLITE_READONLY: 'permission',
  SQLITE_FULL: 'full',
  SQLITE_TOOBIG: 'refused',
  SQLITE_CONSTRAINT: 'refused',
  SQLITE_MISMATCH: 'refused',
};

function isCode(name: string): name is Code {
  return Object.hasOwn(CODES, name);
}

/** Returns the error's result code, or null if it has none or the code is not in `CODES`. */
function codeOf(error: unknown): Code | null {
  const code = fieldOf(error, 'code');
  const errcode = fieldOf(error, 'errcode');
  const names = Object.keys(CODES).filter(isCode);
  if (typeof errcode === 'number') {
    // The low byte of an extended result code is the primary code.
    return names.find((name) => CODES[name] === errcode % 256) ?? null;
  }
  return names.find((name) => typeof code === 'string' && code.startsWith(name)) ?? null;
}

/**
 * Matches the messages by which SQLite and `better-sqlite3` report that the connection is in use.
 * These errors have no distinct code.
 */
const IN_USE = /within a transaction|busy executing a query/;

/**
 * True if the operation should be retried: another process is writing or initializing the file, or
 * the application has a transaction or an iterator open on the shared connection.
 */
export function isBusy(error: unknown): boolean {
  const code = codeOf(error);
  if (code === 'SQLITE_BUSY' || code === 'SQLITE_LOCKED') return true;
  return !ClusterError.is(error) && IN_USE.test(String(fieldOf(error, 'message')));
}

/** True if the driver could not bind a parameter value. */
export function isBadValue(error: unknown): boolean {
  const name = fieldOf(error, 'name');
  return name === 'TypeError' || name === 'RangeError';
}

export function failureOf(error: unknown, outcome: StoreOutcome): ClusterError {
  if (ClusterError.is(error)) return error;
  const code = codeOf(error);
  const reason = (code !== null && REASONS[code]) || 'failed';
  return new StoreError(NAME, reason, outcome, { cause: error });
}

export function failure(
  reason: StoreErrorReason,
  outcome: StoreOutcome,
  cause?: unknown,
): StoreError {
  return new StoreError(NAME, reason, outcome, cause === undefined ? undefined : { cause });
}

/**
 * Wraps an error that occurred while opening the file. Problems with the file itself, which the
 * operator has to fix, become a `StoreSetupError`.
 */
export function openFailureOf(error: unknown, file: string): ClusterError {
  const cause = StoreError.is(error) ? error.cause : error;
  const code = codeOf(cause);
  const setup = (problem: string, hint: string) =>
    new StoreSetupError(NAME, 'file', problem, hint, { cause });
  if (fieldOf(cause, 'code') === 'ERR_ACCESS_DENIED') {
    return setup(
      `\`node --permission\` keeps this process from opening ${file} or flushing it to disk`,
      'No flag allows fsync under the permission model. Run Node.js without `--permission`, or use postgresStore().',
    );
  }
  if (code === 'SQLITE_NOTADB') {
    return setup(
      `${file} is not a SQLite database`,
      'Pass the path of a SQLite database, or of a file that does not exist yet.',
    );
  }
  if (code === 'SQLITE_CANTOPEN' || code === 'SQLITE_READONLY') {
    const hint = 'Give the user of this process write access to the file and its folder.';
    return setup(`${file} cannot be opened for writing`, hint);
  }
  return failureOf(error, 'undone');
}
