/** What operators see of the past of a job, which is an entity of a `sequence`. */
import { fieldsOf } from '../fields.ts';

/** A step of a job that has had a failed attempt. */
export interface TracedStep {
  readonly name: string;
  /** The idempotency key. */
  readonly key: string;
  /** The number of attempts that have ended, including a successful one. */
  readonly attempts: number;
  /** The number of the last attempt that has failed. The fields below describe its error. */
  readonly failedAttempt: number;
  /** In milliseconds since 1970. */
  readonly failedAt: number;
  /** The message and its causes, shortened and without secrets. */
  readonly error: string;
  /** The first stack frame in the application's own code; null if there is none. */
  readonly frame: string | null;
}

export interface JobTrace {
  /**
   * In milliseconds since 1970. Null if release 0.7.0 or an earlier one has written the job, so
   * that all that happened up to that write is unknown.
   */
  readonly createdAt: number | null;
  /** When the job took `cancel`, and the `by` of that event. Null if it has taken none. */
  readonly cancel: { readonly at: number; readonly by: string | null } | null;
  /** The latest steps with a failed attempt, oldest first. */
  readonly steps: readonly TracedStep[];
  /** The number of such steps before `steps`. */
  readonly earlier: number;
}

export const UNKNOWN_TRACE: JobTrace = { createdAt: null, cancel: null, steps: [], earlier: 0 };

const JOB_FIELDS = ['input', 'results', 'each', 'end'];

/** Recognizes the snapshot or the view of a job by its context, without the kind's definition. */
export function isJob(entity: unknown): boolean {
  const context = fieldsOf(fieldsOf(entity).context);
  return JOB_FIELDS.every((name) => name in context);
}

/** Undefined for an entity that is not a job. A job stored by 0.7.0 or earlier has no trace. */
export function traceOf(view: { readonly trace?: JobTrace | undefined }): JobTrace | undefined {
  return view.trace ?? (isJob(view) ? UNKNOWN_TRACE : undefined);
}

/** Whether this snapshot or view is of a job that has taken `cancel`, and whose step continues. */
export function isCancelPending(entity: unknown): boolean {
  const { status, context } = fieldsOf(entity);
  return status === 'active' && isJob(entity) && fieldsOf(context).isCancelling === true;
}
