/** Errors in routing keyed requests: about keys, envelopes, transports and nodes. */

import { type Cause, ClusterError, preview } from '../errors.ts';
import type { Delivered } from './actors.ts';
import { withGiven } from './short-text.ts';

/**
 * An error of a keyed request. `delivered` says whether a handler may have seen the message.
 *
 * The error has the same class on the client as on the node where it occurred. `retryable` says
 * whether another attempt may succeed. Unless `delivered` is `no`, retry only idempotent requests.
 */
export abstract class ShardingError extends ClusterError {
  abstract readonly delivered: Delivered;
}

/**
 * A key, a hash seed (the option `seed`) or a node id cannot be hashed, because it is not a
 * well-formed string, or contains a NUL where none is allowed.
 */
export class UnhashableTextError extends ShardingError {
  readonly code = 'UNHASHABLE_TEXT';
  readonly hint = 'Use well-formed Unicode; seeds and node ids must not contain NUL.';
  readonly what: 'key' | 'seed' | 'node id';
  readonly reason: string;
  readonly delivered = 'no';

  constructor(what: 'key' | 'seed' | 'node id', text: unknown, reason: string) {
    super(`The ${what} ${preview(text)} ${reason}`);
    this.what = what;
    this.reason = reason;
  }
}

/** The number of shards is not an integer within the allowed range. */
export class InvalidShardCountError extends ShardingError {
  readonly code = 'INVALID_SHARD_COUNT';
  readonly hint = 'Use the same integer number of shards on every node and client.';
  readonly delivered = 'no';

  constructor(given: unknown, max: number) {
    super(`The number of shards must be a whole number up to ${max}, got ${preview(given)}`);
  }
}

/** The number is not a valid shard. */
export class InvalidShardError extends ShardingError {
  readonly code = 'INVALID_SHARD';
  readonly hint =
    'Shards are numbered from 0. Check that nodes and clients have the same `numShards`.';
  readonly shard: unknown;
  readonly delivered = 'no';

  constructor(shard: unknown, numShards: number) {
    super(`There is no shard ${preview(shard)}: they are numbered 0 to ${numShards - 1}`);
    this.shard = shard;
  }
}

/** An option of a node, a client, a transport, a handler or a request is invalid. */
export class InvalidShardingOptionError extends ShardingError {
  readonly code = 'INVALID_SHARDING_OPTION';
  readonly hint = 'Correct the option that the message names.';
  /** The invalid option and the rule that it breaks. */
  readonly reason: string;
  readonly delivered = 'no';

  /** If a `given` value is passed, it is appended to `reason`. */
  constructor(rule: string, ...given: readonly unknown[]) {
    const reason = withGiven(rule, given);
    super(`Invalid option: ${reason}`);
    this.reason = reason;
  }
}

/** The header name is reserved for this package. The comparison ignores case. */
export class ReservedHeaderError extends ShardingError {
  readonly code = 'RESERVED_HEADER';
  readonly hint = 'Headers that begin with `x-clstr-` are reserved: use another name.';
  readonly header: string;
  readonly delivered = 'no';

  constructor(header: string) {
    super(`The header ${preview(header)} cannot be set: it is reserved`);
    this.header = header;
  }
}

/**
 * A field of an envelope breaks a rule or a limit.
 *
 * A message has a type of at most 255 bytes, and at most 64 headers with 8 KiB in all.
 */
export class InvalidEnvelopeError extends ShardingError {
  readonly code = 'INVALID_ENVELOPE';
  readonly hint = 'Correct the field that the message names.';
  /** The invalid field and the rule that it breaks. */
  readonly reason: string;
  readonly delivered = 'no';

  /** If a `given` value is passed, it is appended to `reason`. */
  constructor(rule: string, ...given: readonly unknown[]) {
    const reason = withGiven(rule, given);
    super(`Invalid envelope: ${reason}`);
    this.reason = reason;
  }
}

/**
 * A request or a reply is too large. If it is the reply, the request has been handled.
 *
 * The limit is 4 MiB of data.
 */
export class PayloadTooLargeError extends ShardingError {
  readonly code = 'PAYLOAD_TOO_LARGE';
  readonly hint = 'Send less data at once, or store the data elsewhere and send its location.';
  readonly of: 'request' | 'answer';
  readonly bytes: number;
  readonly maxBytes: number;
  readonly delivered: Delivered;

  constructor(of: 'request' | 'answer', bytes: number, maxBytes: number) {
    super(`The ${of} has ${bytes} bytes, and the limit is ${maxBytes}`);
    this.of = of;
    this.bytes = bytes;
    this.maxBytes = maxBytes;
    this.delivered = of === 'request' ? 'no' : 'yes';
  }
}

/** The request's time to live (TTL) expired before a handler saw it. */
export class EnvelopeExpiredError extends ShardingError {
  readonly code = 'ENVELOPE_EXPIRED';
  readonly hint = 'Give the request a longer TTL, or check why the request waited.';
  override readonly retryable = true;
  readonly shard: number;
  readonly delivered = 'no';

  constructor(shard: number) {
    super(`The envelope for shard ${shard} has expired`);
    this.shard = shard;
  }
}

/** The transport was closed. `delivered: 'maybe'` means that the request had already been sent. */
export class TransportClosedError extends ShardingError {
  readonly code = 'TRANSPORT_CLOSED';
  readonly hint = 'Open another transport.';
  readonly delivered: Delivered;

  constructor(delivered: Delivered = 'no') {
    super('The transport is closed');
    this.delivered = delivered;
  }
}

/** No node is serving the shard at the moment. */
export class NoShardSubscriberError extends ShardingError {
  readonly code = 'NO_SHARD_SUBSCRIBER';
  readonly hint =
    'Start the node that owns the shard, and check that all nodes have the same `numShards` and `seed`.';
  override readonly retryable = true;
  readonly shard: number;
  readonly delivered = 'no';

  constructor(shard: number) {
    super(`No node takes requests for shard ${shard}`);
    this.shard = shard;
  }
}

/**
 * Nodes or clients of one transport are configured with different shard counts or hash seeds.
 *
 * Calls fail with this error, and so does `run()` of a new node. If nodes that are already running
 * connect later, they keep running, but warn with `CHARTMESH_SHARDS_DIFFER`. A `Node` that has the
 * option `shards` but not `numShards` cannot detect the mismatch. To change `numShards` or `seed`,
 * stop all nodes first. Alternatively, deploy the new values with a new `name` for the transport,
 * since transports with different names do not communicate.
 */
export class ShardsDifferError extends ShardingError {
  readonly code = 'SHARDS_DIFFER';
  readonly hint =
    'Use the same `numShards` and `seed` on all nodes and clients, or give the transport a different `name`, so that it does not communicate with those that have other values.';
  /** The nodes or clients that disagree, with their values of `numShards` and `seed`. */
  readonly reason: string;
  readonly delivered = 'no';

  constructor(reason: string) {
    super(`The shards of nodes and clients differ: ${reason}`);
    this.reason = reason;
  }
}

/** The node that was handling the request is gone. A handler may have seen the request. */
export class ShardOwnerLostError extends ShardingError {
  readonly code = 'SHARD_OWNER_LOST';
  readonly hint = 'Retry the request if it is idempotent: another node takes over the shard.';
  override readonly retryable = true;
  readonly shard: number;
  readonly nodeId: string;
  readonly delivered = 'maybe';

  constructor(shard: number, nodeId: string) {
    super(`The node ${preview(nodeId)} was lost before it answered for shard ${shard}`);
    this.shard = shard;
    this.nodeId = nodeId;
  }
}

export type OverloadedPart = 'requests' | 'carrier' | 'handlers' | 'key';

const OVERLOADED: Record<OverloadedPart, string> = {
  requests: 'too many requests of this transport wait for answers',
  carrier: 'too many requests wait to be sent or routed',
  handlers: 'too many requests wait for a handler',
  key: 'too many requests wait for the same key',
};

/** Too many messages are already queued. No handler has seen this message. */
export class ShardOverloadedError extends ShardingError {
  readonly code = 'SHARD_OVERLOADED';
  readonly hint = 'Send fewer requests, or wait before trying again.';
  override readonly retryable = true;
  readonly shard: number;
  /**
   * Which queue is full: requests waiting for replies (`requests`), for the transport to send or
   * route them (`carrier`), for a handler (`handlers`) or for their key (`key`).
   */
  readonly full: OverloadedPart;
  readonly delivered = 'no';

  constructor(shard: number, full: OverloadedPart) {
    super(`A message for shard ${shard} was refused: ${OVERLOADED[full]}`);
    this.shard = shard;
    this.full = full;
  }
}

/** No reply came before the timeout. A handler may have seen the request. */
export class RequestTimeoutError extends ShardingError {
  readonly code = 'REQUEST_TIMEOUT';
  readonly hint =
    'Raise `timeoutMs`, or check why the handler does not answer. Repeat only an idempotent request.';
  override readonly retryable = true;
  readonly shard: number;
  readonly timeoutMs: number;
  readonly delivered = 'maybe';

  constructor(shard: number, timeoutMs: number) {
    super(`No answer from shard ${shard} within ${Math.ceil(timeoutMs)} ms`);
    this.shard = shard;
    this.timeoutMs = timeoutMs;
  }
}

/** The signal of the request was aborted. `cause` has the reason. */
export class RequestCancelledError extends ShardingError {
  readonly code = 'REQUEST_CANCELLED';
  readonly hint = "The caller's signal was aborted.";
  readonly shard: number;
  readonly delivered: Delivered;

  constructor(shard: number, delivered: Delivered, options?: Cause) {
    super(`The request to shard ${shard} was cancelled`, options);
    this.shard = shard;
    this.delivered = delivered;
  }
}

/** The sharding `Node` was stopped before it began to serve requests. */
export class NodeStoppedError extends ShardingError {
  readonly code = 'NODE_STOPPED';
  readonly hint = 'A sharding `Node` can be started only once: create a new `Node`.';
  readonly nodeId: string;
  readonly delivered = 'no';

  constructor(nodeId: string) {
    super(`The node ${preview(nodeId)} was stopped before it was started`);
    this.nodeId = nodeId;
  }
}

/** The node could not subscribe to a shard, and has released its other shards. */
export class SubscribeError extends ShardingError {
  readonly code = 'SUBSCRIBE_FAILED';
  readonly hint = 'Fix the error of the transport, which is in `error.cause`.';
  readonly shard: number;
  readonly delivered = 'no';

  constructor(shard: number, options?: Cause) {
    super(`Could not subscribe to shard ${shard}`, options);
    this.shard = shard;
  }
}

/** The remote side failed with a code unknown to this release. */
export class UnknownFailureError extends ShardingError {
  readonly code = 'UNKNOWN_FAILURE';
  readonly hint =
    'The other side runs a different release. Its error code is in `error.remoteCode`.';
  readonly remoteCode: string;
  readonly delivered: Delivered;

  constructor(remoteCode: string, message: string, delivered: Delivered) {
    super(`${message} (${preview(remoteCode)})`);
    this.remoteCode = remoteCode;
    this.delivered = delivered;
  }
}

/**
 * The cluster is not running, or there is no connection to the server. `delivered: 'maybe'` means
 * that the connection was lost while a request was in flight.
 */
export class TransportDownError extends ShardingError {
  readonly code = 'TRANSPORT_DOWN';
  readonly hint =
    'Await `cluster.start()`. If the transport uses a server, check its address and your credentials. Unless `delivered` is `no`, repeat only an idempotent request.';
  override readonly retryable = true;
  /** What is down: `the cluster`, or `NATS at` followed by the server's address. */
  readonly carrier: string;
  readonly delivered: Delivered;

  constructor(carrier: string, delivered: Delivered, options?: Cause) {
    super(`No connection to ${carrier}`, options);
    this.carrier = carrier;
    this.delivered = delivered;
  }
}

/** An optional package is needed and was not found. */
export class MissingPackageError extends ShardingError {
  readonly code = 'MISSING_PACKAGE';
  readonly hint: string;
  readonly packageName: string;
  readonly delivered = 'no';

  constructor(packageName: string, options?: Cause) {
    super(`The package ${packageName} is needed and not installed`, options);
    this.packageName = packageName;
    this.hint = `Run \`npm install ${packageName}\`.`;
  }
}
