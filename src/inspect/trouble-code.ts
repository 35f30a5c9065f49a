import { ClusterError, ReasonError } from '../errors.ts';

/**
 * The codes of the event `entity.troubled`, which stay the same in later releases. Each is the
 * `code` of the event's `error`. Some are followed by the error's `reason` in capitals.
 * `error.hint` has the remedy.
 */
export type TroubleCode =
  /** An async action has rejected. Use a `step`. */
  | 'ACTION_REJECTED'
  /**
   * The machine does something that cannot be stored, or has too many children. Change it as the
   * message says. Identical warnings about one entity are emitted once per
   * `limits.reportIntervalMs`, and an action that returns a promise is reported once for its kind.
   */
  | 'NOT_DURABLE'
  /**
   * A step of a halted entity has succeeded, but its output is not used. Check its effect with the
   * external service that the step has called.
   */
  | 'OUTPUT_DISCARDED'
  /**
   * A `retry`, `repair` or `resolve` has resumed a halted entity, and dropped the `create` calls
   * with the same input that were waiting for it. The error has the `key` and the `count`. Call
   * `create` if you want a further run.
   */
  | 'CREATIONS_DROPPED'
  /**
   * A debounced entity has cancelled its halted job, so that a newer input can run. Fix the halt's
   * cause.
   */
  | 'JOB_SUPERSEDED'
  /**
   * A debounced entity cannot cancel its `job`, so a newer input waits. If the job is halted, call
   * `resolve`. If it is unreadable, deploy the missing part again, or `forget` the job.
   */
  | 'DEBOUNCE_BLOCKED'
  /** An item of a queue has no retries left. Fix the cause or `drop` it, and call `resume`. */
  | 'KEY_BLOCKED'
  /** A node's stop has interrupted an attempt of a step. Raise `leaveTimeoutMs`. */
  | 'STEP_FAILED_HAND_OVER'
  /**
   * An attempt has ended without a stored result, and runs again under the same idempotency key.
   * Unless a `retry` has restarted it, look for a crash, or a database outage longer than
   * `leaseMs`. If the step waits for a backoff or gives up instead, `step.failed` reports the
   * attempt.
   */
  | 'STEP_FAILED_INTERRUPTED'
  /**
   * A step has awaited other work, and then failed with the error of an undelivered or refused
   * call. `isDefiniteFailure` may return true although that earlier work has had an effect. Make
   * the call with `askEntity`. A node reports this once for each step.
   */
  | 'STEP_FAILED_INNER_CALL'
  /** An aborted attempt keeps running. Pass `signal` on to its calls, or set `releaseAfterMs`. */
  | 'STEP_FAILED_UNSETTLED'
  /**
   * A step keeps failing, but each attempt stores a new checkpoint and so does not count against
   * `retries`. Store a checkpoint only when the work has advanced, and keep timestamps out of it.
   */
  | 'CHECKPOINT_ALWAYS_CHANGES'
  /**
   * A step's function `limit`, `group` or `priority` returns an invalid value, or the function
   * `limit` throws or chooses too many or conflicting limits. Fix it as the message says.
   */
  | 'INVALID_ARGUMENT'
  /**
   * The node does not serve a kind, because its context has a new field that stored entities lack.
   * Add the line with `meta.ifMissing` that the message shows.
   */
  | 'INVALID_ENTITY_OPTION'
  /**
   * An `index` function has thrown, or returned an invalid value. Fix the function, and then call
   * `migrateAll` to store the corrected values.
   */
  | 'INDEX_VALUE'
  /**
   * An entity still follows an old schedule, because a `cron` or `keepAwake` has changed. For a
   * changed `cron`, list its delay in a migration's `reschedule`. For a key that was removed from
   * `keepAwake`, call `forget`.
   */
  | 'SCHEDULE_CHANGED'
  /**
   * A kind's `schedule` has skipped some runs, for example after downtime. To make up for one, send
   * the scheduler a `run` event.
   */
  | 'SCHEDULE_MISSED'
  /** A feed fails or lags. Fix or start its handler. */
  | `FEED_FAILED_${string}`
  /**
   * A node of 2.0.0 serves the kind without one of its feeds. Transitions on that node may be
   * missing from the feed. If the feed is new, finish the deploy, and then call `backfill`.
   */
  | 'FEEDS_DIFFER'
  /**
   * A step's limit has a different name on another node, so the two limits count their permits
   * separately.
   */
  | 'LIMITS_DIFFER'
  /**
   * Only the machines of other nodes handle an event, so the event waits while its kind moves to
   * those nodes. Finish the deploy.
   */
  | 'NEW_EVENT'
  /**
   * Messages for a kind are waiting, and no node is processing them. Start a node that serves the
   * kind, or correct the kind's name in the sender.
   */
  | 'MESSAGES_WAIT'
  /**
   * Deferred events are missing from their queue. If a `forget` was interrupted, they are among the
   * dead letters. Otherwise their rows were deleted from `chartmesh_inbox`.
   */
  | 'DEFERRED_MISSING'
  /** Entities wait because of `maxAwake`. Add nodes, or raise `maxAwake`. */
  | 'NO_PLACE'
  /**
   * The event loop was blocked while a step was running. Use a worker thread, or raise `leaseMs`.
   */
  | 'EVENT_LOOP_BLOCKED'
  /**
   * Processes died during this entity's work. No action is needed yet: the entity that causes the
   * crashes will be found and halted.
   */
  | 'PROBATION'
  /**
   * The database statements for one entity keep failing. End the transaction that locks its row.
   */
  | `STORE_FAILED_${string}`
  /** Two nodes serve a kind from two stores. Give both the same store. */
  | 'STORES_DIFFER'
  /**
   * A kind was given its own store, but its entities are still in the cluster's store, and no
   * longer run. To run them again, remove the kind's `store` option.
   */
  | 'ENTITIES_LEFT_BEHIND'
  /**
   * A kind was moved to another store, so this node does not serve it. Set the kind's option
   * `store` to the store that the error names.
   */
  | 'STORE_SETUP'
  /** An error that chartmesh did not foresee. Report it if it repeats. */
  | 'UNEXPECTED';

/**
 * The code of the error, followed by its reason where the reasons are a fixed list, as in
 * `FEED_FAILED_TIMEOUT`. The `code` of a foreign error is ignored, since it may be any value.
 */
export function troubleCodeOf(error: unknown): string {
  if (error instanceof ReasonError) return `${error.code}_${error.reason.toUpperCase()}`;
  return ClusterError.is(error) ? error.code : 'UNEXPECTED';
}
