/** Evaluates the option `key` of a step, which computes an idempotency key from the input. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { STEPS } from '../../limits.ts';
import type { StepRules } from './attempts.ts';

/**
 * The idempotency key that the step computes from its input; undefined without the option.
 *
 * @throws InvalidArgumentError, and what the option throws
 */
export function ownKeyOf({ key: keyOf }: StepRules, input: unknown): string | undefined {
  if (keyOf === undefined) return undefined;
  const key: unknown = keyOf({ input });
  const isValid =
    typeof key === 'string' && key !== '' && key.length <= STEPS.maxKeyLength && key.isWellFormed();
  if (isValid) return key;
  const rule = `a string of 1 to ${STEPS.maxKeyLength} characters`;
  throw new InvalidArgumentError(`the key of a step must be ${rule}, got ${preview(key)}`, 'key');
}
