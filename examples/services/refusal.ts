import { ServiceError } from 'chartmesh';
import { EntityError } from 'chartmesh/durable';

const STATUS: Record<string, number> = { not_found: 404, no_transition: 409, finished: 409 };

/** Turns an entity's refusal into a `ServiceError`, and returns any other error unchanged. */
export function refusal(error: unknown): unknown {
  if (!(error instanceof EntityError)) return error;
  const status = STATUS[error.reason];
  return status ? new ServiceError(status, error.reason) : error;
}
