/** The error of `repair()`. */
import { type Cause, ReasonError } from '../errors.ts';
import type { RepairPlan } from './entity/repair/plan.ts';

const REPAIR_ADVICE = {
  hints: {
    not_found: 'Check the key.',
    not_halted:
      'Only a halted or unreadable entity can be repaired. To change a running entity, send it an event.',
    unknown_invocation: 'Use the names in `plan.invocations`.',
    undecided:
      'For each invocation in `plan` that has a `doubt`, add its name to `inputs` or to `newKeys`. In `inputs`, {} accepts the input as it is.',
    changed: "Check the entity's state, and repeat the repair if that is still needed.",
    halted_again:
      "Fix the cause of the new halt, and check the entity's state before you repeat the repair.",
    unconfirmed:
      "Check the entity's state before you repeat the repair, especially if you pass `newKeys`.",
  },
  retryable: [],
} as const;

export type RepairErrorReason = keyof typeof REPAIR_ADVICE.hints;

/**
 * A repair was refused, or its outcome is uncertain.
 *
 * The entity is unchanged if the reason is `not_found`, `not_halted`, `unknown_invocation`,
 * `undecided` (an input may be out of date) or `changed` (the entity or its version has changed
 * since the plan). If the reason is `halted_again` or `unconfirmed`, the repair may have been
 * stored.
 */
export class RepairError extends ReasonError<RepairErrorReason> {
  readonly code = 'NOT_REPAIRED';
  /** The entity, as `kind/key`. */
  readonly entity: string;
  /** The planned repair. Undefined for `not_found` and `not_halted`. */
  readonly plan: RepairPlan | undefined;

  constructor(
    entity: string,
    reason: RepairErrorReason,
    message: string,
    { cause, plan }: Cause & { readonly plan?: RepairPlan } = {},
  ) {
    super(message, reason, REPAIR_ADVICE, cause === undefined ? undefined : { cause });
    this.plan = plan;
    this.entity = entity;
  }
}

/** The message for the reason `halted_again`. */
export function haltedText(entity: string, outcome: string): string {
  return `${entity} has halted again, and the repair ${outcome}`;
}

/** Whether the entity has halted again with a repair that is known to be stored. */
export function isStoredRepair(error: unknown): boolean {
  return (
    error instanceof RepairError && error.message.startsWith(haltedText(error.entity, 'is stored'))
  );
}
