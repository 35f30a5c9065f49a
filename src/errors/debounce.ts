import { ClusterError } from '../errors.ts';
import { explainedText } from './short-text.ts';

/** A debounced key has cancelled its halted job, because a newer input was waiting. */
export class JobSupersededError extends ClusterError {
  readonly code = 'JOB_SUPERSEDED';
  readonly hint = 'Fix the cause of the halt if it also affects other inputs.';
  /** The job, as `kind/key`. */
  readonly job: string;

  constructor(job: string) {
    super(`The halted job ${job} was cancelled, so that a newer input can run`);
    this.job = job;
  }
}

/** A debounced key cannot run its newest input, because it cannot cancel its job. */
export class DebounceBlockedError extends ClusterError {
  readonly code = 'DEBOUNCE_BLOCKED';
  readonly hint: string;
  /** The job, as `kind/key`. */
  readonly job: string;

  constructor(job: string, cause: unknown, isUnreadable: boolean) {
    const what = `A newer input waits for the ${isUnreadable ? 'unreadable' : 'halted'} job ${job}, which cannot be cancelled`;
    super(`${what}: ${explainedText(cause)}`);
    this.hint = isUnreadable
      ? 'If a rollback has removed the part that the job is in, deploy that part again. Or delete the job with forget, so that the waiting input can run.'
      : "Find out how the job's step has ended, and record that with resolve. The waiting input runs once the job has finished.";
    this.job = job;
  }
}
