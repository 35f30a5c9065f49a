/** What a node reports to tools about its services, and about its calls that found no receiver. */

/** How long a failure counts as recent. An operator needs a few minutes to react to an alert. */
export const RECENT_MINUTES = 5;

/** A failed call of a method. */
export interface CallFailure {
  readonly method: string;
  /** A short description without secrets. */
  readonly error: string;
  /** The stack frame in the application's code, or null if there is none. */
  readonly location: string | null;
  readonly agoMs: number;
}

/**
 * Why a method does not keep up:
 *
 * - `overloaded`: calls have waited for too long, so those that cannot start soon are refused.
 * - `full`: the calls that wait for a slot of `concurrency` have reached their limit of bytes.
 * - `overruns`: the method has no `concurrency`, and keeps finishing after its callers have left.
 * - `self_calls`: all slots of `concurrency` seem to be held by calls that wait for this service.
 */
export type LoadCause = 'overloaded' | 'full' | 'overruns' | 'self_calls';

export interface MethodOverload {
  readonly method: string;
  readonly cause: LoadCause;
  /** The time since the cause was last observed. */
  readonly agoMs: number;
}

/**
 * The calls of one replica. A call has failed if its method threw anything but a `ServiceError`, if
 * its reply could not be sent, if its caller gave up although the call had started promptly, or if
 * the method had too many running calls. The optional fields are left out while they are 0 or
 * empty.
 */
export interface ReplicaReport {
  readonly service: string;
  /** The number of calls since the replica's start. */
  readonly calls: number;
  readonly running: number;
  /** How many of the running calls are streams. */
  readonly streams?: number;
  /** The calls that wait for a slot of `concurrency`, or for the node's thread. */
  readonly waiting?: number;
  /**
   * The calls within `RECENT_MINUTES` that were refused, or have timed out, because they had to
   * wait. They do not count as failures.
   */
  readonly recentRefusals?: number;
  /** The first few causes that were observed within `RECENT_MINUTES`, newest first. */
  readonly overloads?: readonly MethodOverload[];
  /** The number of failed calls within `RECENT_MINUTES`. */
  readonly recentFailures: number;
  /** Whether the latest calls of the replica, or of one of its methods, have all failed. */
  readonly isFailing: boolean;
  /** The first few of the methods whose latest calls have all failed. */
  readonly failingMethods: readonly string[];
  readonly lastFailure: CallFailure | null;
  /** The last failure that was an exception, or a reply that could not be serialized. */
  readonly lastBug: CallFailure | null;
}

/** A group or a method that this node has asked within `RECENT_MINUTES`, and that has no member. */
export interface EmptyTarget {
  /** The name of the group or the service. */
  readonly name: string;
  /** Null for a plain group. */
  readonly method: string | null;
  /** The number of asks that have failed. */
  readonly count: number;
  readonly agoMs: number;
}
