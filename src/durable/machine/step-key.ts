/** Computes and validates a step's idempotency key and its position in a queue. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { PERMITS, STEPS } from '../../limits/steps.ts';
import { isWellFormed } from '../../support/well-formed.ts';
import type { StepRules } from './attempts.ts';
import { asOptionError } from './definite-failure.ts';
import type { Position } from './ticket-queue.ts';

/**
 * Calls the step's option `key` with its input, and returns that idempotency key. Returns undefined
 * if the step lacks the option.
 *
 * @throws InvalidArgumentError, and what the option throws
 */
export function ownKeyOf({ key: keyOf }: StepRules, input: unknown): string | undefined {
  if (keyOf === undefined) return undefined;
  try {
    return checkedKey(keyOf({ input }));
  } catch (error) {
    throw asOptionError(error);
  }
}

function checkedKey(key: unknown): string {
  const isValid =
    typeof key === 'string' && key !== '' && key.length <= STEPS.maxKeyLength && isWellFormed(key);
  if (isValid) return key;
  const rule = `a string of 1 to ${STEPS.maxKeyLength} characters`;
  throw new InvalidArgumentError(`the key of a step must be ${rule}, got ${preview(key)}`, 'key');
}

/** @throws InvalidArgumentError, and what the options `group` and `priority` throw */
export function positionOf(
  rules: StepRules,
  input: unknown,
  queuedAt: number,
  enteredAt?: number,
): Position {
  const { priority = 0 } = rules;
  try {
    const computed = typeof priority === 'function' ? priority({ input }) : priority;
    return {
      group: groupOf(rules, input),
      priority: checkedPriority(computed),
      queuedAt,
      enteredAt,
    };
  } catch (error) {
    throw asOptionError(error);
  }
}

export function checkedPriority(priority: unknown): number {
  const isWhole = typeof priority === 'number' && Number.isInteger(priority);
  if (isWhole && priority >= 0 && priority <= PERMITS.maxPriority) return priority;
  const rule = `a whole number from 0 to ${PERMITS.maxPriority}`;
  const reason = `the priority of a step must be ${rule}, got ${preview(priority)}`;
  throw new InvalidArgumentError(reason, 'priority');
}

/**
 * Calls the step's option `group` with its input, and returns the step's group, such as a tenant.
 * Groups that wait for permits are served in turn. Returns the empty string if the step lacks the
 * option.
 *
 * @throws InvalidArgumentError, and what the option throws
 */
function groupOf({ group: compute }: StepRules, input: unknown): string {
  const group: unknown = compute ? compute({ input }) : '';
  if (typeof group === 'string' && group.length <= PERMITS.maxGroupLength) return group;
  const rule = `a string of at most ${PERMITS.maxGroupLength} characters`;
  const reason = `the group of a step must be ${rule}, got ${preview(group)}`;
  throw new InvalidArgumentError(reason, 'group');
}
