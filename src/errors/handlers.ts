/** Errors from the handlers of keyed requests. */
import { type Cause, preview } from '../errors.ts';
import type { Delivered } from './actors.ts';
import { ShardingError } from './sharding.ts';
import { isError, thrownText } from './short-text.ts';

/** The handler ran longer than `handlerTimeoutMs`. Its signal has been aborted. */
export class HandlerTimeoutError extends ShardingError {
  readonly code = 'HANDLER_TIMEOUT';
  readonly hint =
    'Make the handler faster, or raise `handlerTimeoutMs` of its transport. Repeat only an idempotent request.';
  override readonly retryable = true;
  readonly shard: number;
  readonly timeoutMs: number;
  readonly delivered = 'yes';

  constructor(shard: number, timeoutMs: number) {
    super(`The handler of shard ${shard} exceeded its deadline of ${Math.ceil(timeoutMs)} ms`);
    this.shard = shard;
    this.timeoutMs = timeoutMs;
  }
}

/**
 * The handler threw. `cause` has the name, the message and any code of the thrown error.
 * `delivered: 'no'` means that the handler could not be created (the next message tries again), or
 * that the key's machine dropped the event.
 *
 * If the handler failed because a request of its own failed, that error is the `cause`, and has its
 * own `delivered`.
 */
export class HandlerError extends ShardingError {
  readonly code = 'HANDLER_FAILED';
  readonly hint = 'Fix the error that the handler threw, which is in `error.cause`.';
  readonly shard: number;
  readonly delivered: Delivered;
  override readonly retryable: boolean;

  constructor(shard: number, message: string, options?: Cause, delivered: Delivered = 'yes') {
    super(`The handler of shard ${shard} failed: ${message}`, options);
    this.shard = shard;
    this.delivered = delivered;
    this.retryable = delivered === 'no';
  }
}

/** A request by key was made with an empty key. */
export class KeyRequiredError extends ShardingError {
  readonly code = 'KEY_REQUIRED';
  readonly hint = 'Pass a non-empty key.';
  readonly delivered = 'no';

  constructor() {
    super('The key is empty');
  }
}

/** A key handler got a request without a key. */
export class MissingKeyHeaderError extends ShardingError {
  readonly code = 'MISSING_KEY_HEADER';
  readonly hint = 'Use `requestKey` or `key(...)`, which set the header `x-clstr-key`.';
  readonly delivered = 'no';

  constructor() {
    super('The header x-clstr-key is missing');
  }
}

/** `messageTypeOf` could not determine the message type of a payload. */
export class MessageTypeError extends ShardingError {
  readonly code = 'MESSAGE_TYPE_UNKNOWN';
  readonly hint =
    'Add a static `messageType` to its class or a `messageType()` method to the value, or use ' +
    '`message(type)`.';
  readonly delivered = 'no';

  constructor(value: unknown) {
    super(`The message type of ${preview(value)} is unknown`);
  }
}

/** The node that owns the shard has no handler for this message type. */
export class UnknownMessageError extends ShardingError {
  readonly code = 'UNKNOWN_MESSAGE';
  readonly hint =
    'Add the type to the handler, or check that the client and the node run the same version of your code.';
  readonly type: string;
  readonly delivered = 'no';

  constructor(type: string) {
    super(`No handler for messages of the type ${preview(type)}`);
    this.type = type;
  }
}

/**
 * A payload failed schema validation. If the error's field `of` is `'output'`, the invalid payload
 * is the reply, so the request has already been handled.
 *
 * Payloads are JSON. Values that JSON would silently change are refused too: maps, sets, errors,
 * references, functions, symbols, `NaN` and nested bytes.
 */
export class InvalidPayloadError extends ShardingError {
  readonly code = 'INVALID_PAYLOAD';
  readonly hint =
    'Send a JSON-serializable value that matches the schemas of both the client and the handler.';
  readonly of: 'input' | 'output';
  readonly type: string;
  readonly problem: string;
  readonly delivered: Delivered;

  constructor(of: 'input' | 'output', type: string, problem: string, options?: Cause) {
    super(`Invalid ${of} of ${preview(type)}: ${problem}`, options);
    this.of = of;
    this.type = type;
    this.problem = problem;
    this.delivered = of === 'input' ? 'no' : 'yes';
  }
}

/** The request came after the key handler was closed. */
export class HandlerClosedError extends ShardingError {
  readonly code = 'HANDLER_CLOSED';
  readonly hint =
    'The node is about to stop: try again, since another node takes over the shard. With fixed `shards`, as over NATS, you must start a node for that shard yourself.';
  override readonly retryable = true;
  readonly delivered = 'no';

  constructor() {
    super('The handler is closed');
  }
}

/** The actor of a key ended without replying. The next message starts a new actor. */
export class ActorEndedError extends ShardingError {
  readonly code = 'ACTOR_ENDED';
  readonly hint =
    'The next message starts a new actor for the key. If the actor failed, fix the cause.';
  readonly reason: 'failed' | 'stopped';
  readonly delivered: Delivered;
  override readonly retryable: boolean;

  constructor(reason: 'failed' | 'stopped', delivered: Delivered, options?: Cause) {
    const cause = options?.cause;
    const detail = isError(cause) ? `: ${thrownText(cause)}` : '';
    super(`The actor of the key ${reason === 'failed' ? 'failed' : 'ended'}${detail}`, options);
    this.reason = reason;
    this.delivered = delivered;
    this.retryable = delivered === 'no';
  }
}

/**
 * A handler sent a request to its own key, directly or through other keys. That would deadlock,
 * because a key handles one request at a time.
 *
 * This is detected only for handlers with `serial: true`, and only if all requests in the chain use
 * the same transport.
 */
export class SelfRequestError extends ShardingError {
  readonly code = 'SELF_REQUEST';
  readonly hint =
    'The request would deadlock on its own handler: call the code for that message directly, instead of sending a request.';
  readonly delivered = 'no';

  constructor() {
    super('The handler of a key made a request to the same key');
  }
}
