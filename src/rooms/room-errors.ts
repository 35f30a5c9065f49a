/** Rooms fail with the errors of entities, in words that mention no store. */
import { EntityError, type EntityErrorReason } from '../errors/durable.ts';
import { ShardingError } from '../errors/sharding.ts';
import { thrownText } from '../errors/short-text.ts';
import { withSite } from '../errors/throw-site.ts';
import { preview } from '../errors.ts';
import { isOverloadCause, OVERLOAD_WORDING } from '../load/refusals.ts';
import { type Failure, failure } from './protocol.ts';

const WORDINGS: {
  readonly [TReason in EntityErrorReason]?: readonly [text: string, hint: string];
} = {
  threw: [
    'the machine threw',
    'Fix the error in `error.cause`, and check `delivered` before you repeat the event. Validate events with `schema`.',
  ],
  not_found: ['no room has this key', 'Call create(key, input), or give the kind an `input`.'],
  exists: [
    'the room was created with another input',
    "Use another key, the same input, or ifExists: 'keep'.",
  ],
  finished: [
    'the room has reached a final state',
    "Use another key, or call create() with ifExists: 'replaceFinished'.",
  ],
  no_transition: ['the room does not take it', 'Send it in a state that handles it.'],
  forgotten: ['the room can no longer reply', 'Read its state, or follow it with `snapshots$`.'],
  not_storable: [
    'a value cannot be sent to other nodes',
    'Keep only data in a room, within 65,000 values and `limits.maxMessageBytes`. To shrink a room that is too large, send it an event from the server.',
  ],
  too_large: [
    'a value is too large',
    'Keep events, replies and snapshots below 4 MB and 65,000 values, and for `snapshots$` below `limits.maxMessageBytes`.',
  ],
  overloaded: ['a limit is reached', 'Raise the named limit, or make fewer calls at once.'],
  unreadable: ['a message is malformed', 'Run compatible releases of chartmesh on all nodes.'],
  not_served: ['no node serves it', 'Start a node that calls rooms() with the machine.'],
  timeout: ['no answer came', 'See `delivered`. Repeat only an idempotent event.'],
};

const REASONS: Readonly<Record<string, EntityErrorReason>> = {
  SHARDS_DIFFER: 'not_served',
  SHARD_OWNER_LOST: 'timeout',
  REQUEST_TIMEOUT: 'timeout',
  HANDLER_TIMEOUT: 'timeout',
  ENVELOPE_EXPIRED: 'timeout',
  REQUEST_CANCELLED: 'cancelled',
  SHARD_OVERLOADED: 'overloaded',
  PAYLOAD_TOO_LARGE: 'too_large',
  TRANSPORT_DOWN: 'stopped',
  TRANSPORT_CLOSED: 'stopped',
};

/** `room` is `kind/key`, or the name of a kind. `call` is the name of the failed method. */
export function roomError(room: string, call: string, failed: Failure): EntityError {
  const { reason, delivered, cause } = failed;
  const words = WORDINGS[reason];
  // The stack of a decoded error shows only the decoder, which would mislead whoever prints it.
  if (failed.site !== undefined && cause instanceof Error)
    cause.stack = `${cause.name}: ${cause.message}\n    thrown ${failed.site}`;
  // A machine's own error may hold private data, and stays in `cause`.
  const detail = cause === undefined || reason === 'threw' ? '' : `: ${thrownText(cause)}`;
  const wording = words && { text: words[0] + detail, hint: words[1] };
  const error = new EntityError(room, reason, delivered, {
    cause,
    subject: call === 'ask' ? undefined : `${call} of ${room}`,
    isRepeatable: call !== 'ask',
    wording: reason === 'overloaded' && isOverloadCause(cause) ? OVERLOAD_WORDING : wording,
  });
  return withSite(error, failed.site);
}

/** Translates the error of a keyed request, and throws any other error again. */
export function failureOf(error: unknown, kind: string): Failure {
  if (!(error instanceof ShardingError)) throw error;
  if (error.code === 'NO_SHARD_SUBSCRIBER') {
    const problem = `check the name of the kind ${preview(kind)}, that a connected node passes its machine to rooms(), and the links between nodes`;
    return failure('not_served', problem, error.delivered);
  }
  return failure(REASONS[error.code] ?? 'unreadable', error, error.delivered);
}
