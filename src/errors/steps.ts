/** What a step says of its own attempts. Browsers load this file. */
import { ReasonError } from '../errors.ts';

const STEP_ADVICE = {
  hints: {
    timeout: 'The attempt may have succeeded all the same: look under its key, or raise timeoutMs.',
    interrupted:
      'An attempt may have succeeded all the same. Look for code that exits, blocks the event loop or runs out of memory.',
    unsettled: 'Pass `signal` on to all that the step waits for, so that an aborted attempt ends.',
  },
  retryable: ['timeout'],
} as const;

export type StepErrorReason = keyof typeof STEP_ADVICE.hints;

const TEXTS: Record<StepErrorReason, string> = {
  timeout: 'has reached its time limit',
  interrupted: 'was cut off before its result was stored',
  unsettled: 'was aborted and has not ended, so it keeps a turn for which others wait',
};

/** An attempt of a step has no result. */
export class StepError extends ReasonError<StepErrorReason> {
  readonly code = 'STEP_FAILED';
  /** The key of the step, which all its attempts share. */
  readonly key: string;
  readonly attempt: number;

  constructor(key: string, attempt: number, reason: StepErrorReason) {
    super(`Attempt ${attempt} of the step ${key} ${TEXTS[reason]}`, reason, STEP_ADVICE);
    this.key = key;
    this.attempt = attempt;
  }
}
