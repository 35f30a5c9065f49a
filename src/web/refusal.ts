/** What a caller learns of a failure: a reason, and never the text of an error. */
import type { Failure, Reason } from '../client/protocol.ts';
import { EntityError, type EntityErrorReason } from '../errors/durable.ts';
import { LateError } from './in-time.ts';

const STATUS: Readonly<Record<Reason, number>> = {
  bad_request: 400,
  unauthenticated: 401,
  forbidden: 403,
  cross_origin: 403,
  missing: 404,
  timeout: 408,
  exists: 409,
  refused: 409,
  once_conflict: 409,
  other_caller: 409,
  too_large: 413,
  invalid: 422,
  too_many_streams: 429,
  too_many_requests: 429,
  failed: 500,
  unavailable: 503,
};

/**
 * Maps the reasons of `EntityError` to those that clients get. Any other error becomes `failed`,
 * and is logged.
 */
const REASONS: Readonly<Partial<Record<EntityErrorReason, Reason>>> = {
  no_transition: 'refused',
  finished: 'refused',
  once_conflict: 'once_conflict',
  exists: 'exists',
  invalid: 'invalid',
  not_found: 'missing',
  forgotten: 'missing',
  timeout: 'unavailable',
  not_served: 'unavailable',
  stopped: 'unavailable',
  overloaded: 'unavailable',
};

/**
 * The reasons that are logged although the client gets a specific reason for them, because nothing
 * else would tell the operator the cause. An unavailable store is not among them, since the node
 * warns of it.
 */
const UNEXPLAINED: readonly EntityErrorReason[] = ['invalid', 'not_served', 'stopped'];

/** Ends a request with this failure. */
export class Refusal extends Error {
  readonly failure: Failure;
  readonly status: number;

  constructor(reason: Reason, more?: Partial<Failure>, status = STATUS[reason]) {
    super(reason);
    this.failure = { reason, delivered: 'no', ...more };
    this.status = status;
  }
}

/** Logs an error, and returns its id in the log. */
export type Report = (error: unknown) => string;

/** The reason that a client gets for this error. Undefined means the generic reason `failed`. */
export function reasonOf(error: unknown): Reason | undefined {
  if (error instanceof LateError) return 'unavailable';
  return error instanceof EntityError ? REASONS[error.reason] : undefined;
}

export function isForLog(error: unknown): boolean {
  return (
    !(error instanceof EntityError && REASONS[error.reason]) || UNEXPLAINED.includes(error.reason)
  );
}

/** An overload affects many requests at once, so it is logged for the kind and not for each. */
export function isOverload(error: unknown): boolean {
  return error instanceof EntityError && error.reason === 'overloaded';
}

/**
 * Converts an error to a `Refusal`, and logs it if necessary. The argument `delivered` is used for
 * errors that have no such field of their own.
 */
export function refusalOf(
  error: unknown,
  report: Report,
  delivered: Failure['delivered'] = 'no',
): Refusal {
  if (error instanceof Refusal) return error;
  const more = { delivered: error instanceof EntityError ? error.delivered : delivered };
  return new Refusal(
    reasonOf(error) ?? 'failed',
    isForLog(error) ? { ...more, id: report(error) } : more,
  );
}
