import { ClusterError } from '../errors.ts';
import { STEPS } from '../limits/steps.ts';

/**
 * A step keeps failing, but it saves a different checkpoint in each attempt. That counts as
 * progress, so the attempts do not use up its retries.
 */
export class ChangingCheckpointError extends ClusterError {
  readonly code = 'CHECKPOINT_ALWAYS_CHANGES';
  readonly hint =
    'Report a checkpoint only when the work has advanced, and keep timestamps and random values out of it. Or set the option `retries`, which then counts every failed attempt.';

  constructor(step: string) {
    super(
      `The step '${step}' has failed ${STEPS.excusedBeforeWarning} times in a row, each time with a new checkpoint. Such attempts do not use up the default \`retries\`, so the step may run more than ${STEPS.maxExcusedAttempts.toLocaleString('en')} times`,
    );
  }
}
