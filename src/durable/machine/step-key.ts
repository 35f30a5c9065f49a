/** Computes the idempotency key and the group of a step from its input, and validates them. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { PERMITS, STEPS } from '../../limits/steps.ts';
import type { StepRules } from './attempts.ts';

/**
 * Calls the step's option `key` with its input, and returns that idempotency key. Returns undefined
 * if the step lacks the option.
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

/**
 * Calls the step's option `group` with its input, and returns the step's group, such as a tenant.
 * Groups that wait for permits are served in turn. Returns the empty string if the step lacks the
 * option.
 *
 * @throws InvalidArgumentError, and what the option throws
 */
export function groupOf({ group: compute }: StepRules, input: unknown): string {
  const group: unknown = compute ? compute({ input }) : '';
  if (typeof group === 'string' && group.length <= PERMITS.maxGroupLength) return group;
  const rule = `a string of at most ${PERMITS.maxGroupLength} characters`;
  const reason = `the group of a step must be ${rule}, got ${preview(group)}`;
  throw new InvalidArgumentError(reason, 'group');
}
