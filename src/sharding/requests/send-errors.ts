import type { Delivered } from '../../errors/actors.ts';
import { HandlerError } from '../../errors/handlers.ts';
import { ShardingError } from '../../errors/sharding.ts';
import { thrownText } from '../../errors/short-text.ts';

/**
 * Errors of messages sent by this process. A handler that throws the error of its own request has
 * failed. That error's `delivered` describes the handler's request, not the request of its caller.
 */
const sendErrors = new WeakSet<object>();

export function markSendError<T extends object>(error: T): T {
  sendErrors.add(error);
  return error;
}

/** Marks every error thrown by `send`. */
export function markSendErrors<T>(send: () => T): T {
  try {
    return send();
  } catch (error) {
    throw marked(error);
  }
}

export function markRejection<T>(sent: Promise<T>): Promise<T> {
  return sent.catch((error: unknown) => {
    throw marked(error);
  });
}

function marked(thrown: unknown): unknown {
  return typeof thrown === 'object' && thrown !== null ? markSendError(thrown) : thrown;
}

/** The error for the caller when a handler, or the creation of a handler, has thrown. */
export function handlerFailure(shard: number, error: unknown, delivered: Delivered): ShardingError {
  const own = ownError(error);
  return own ?? new HandlerError(shard, thrownText(error), { cause: error }, delivered);
}

/** An error of this package thrown about the request itself; null for every other value. */
function ownError(thrown: unknown): ShardingError | null {
  try {
    return thrown instanceof ShardingError && !sendErrors.has(thrown) ? thrown : null;
  } catch {
    return null;
  }
}
