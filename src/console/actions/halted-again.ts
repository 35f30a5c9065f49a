/** Describes a retry after which the entity has halted again. */
import { areConfirmed } from '../../durable/record/halted-calls.ts';
import { namedSteps, repetitionWarning } from '../../errors/steps.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { attemptedCalls, callsToConfirm } from '../../operations/interventions.ts';
import type { Outcome } from '../protocol/actions.ts';

/** Compares the entity before and after the retry, to say whether a step was called again. */
export function haltedAgain(before: InstanceView, after: InstanceView): Outcome {
  const plain = { remark: `The entity has halted again: ${after.halted}` };
  const open = callsToConfirm(after).map(({ id }) => id);
  if (open.length === 0) return plain;
  const [earlier, now] = [attemptedCalls(before), attemptedCalls(after)];
  const called = now.filter((call) => !areConfirmed([call], earlier)).map(({ id }) => id);
  const advice = `${repetitionWarning(open)} If the provider has not carried out the call, start a new retry.`;
  if (called.length > 0) {
    return { remark: `The entity has called ${namedSteps(called)}, and halted again. ${advice}` };
  }
  // Claim that no step was called only if none has disappeared, because a missing step may have
  // been called and have succeeded.
  return now.length === earlier.length ? { noEffect: `No step was called. ${advice}` } : plain;
}
