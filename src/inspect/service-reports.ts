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
 * The calls of one replica. A call has failed if its method threw anything but a `ServiceError`, if
 * its reply could not be sent, if its caller gave up, or if the method had too many running calls.
 */
export interface ReplicaReport {
  readonly service: string;
  /** The number of calls since the replica's start. */
  readonly calls: number;
  readonly running: number;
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
